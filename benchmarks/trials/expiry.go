package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/test/cluster"
)

const (
	expiries      = 300
	expiryEvery   = 20 * time.Millisecond
	expiryLease   = time.Second
	expiryWait    = 20 * time.Second
	expiryWorkers = 2
	expiryPause   = 5 * time.Millisecond // between the pairs of the light load
)

// expiry lets leases end under which somebody waits, and tells how late the next
// holder has the key: from the asking of the first, so a little more than it is.
// Beside it is how long an acquire of a free key takes, which is a commit and the
// way there and back.
func expiry(ctx context.Context, f *cluster.Cluster, c *client.Client) (any, error) {
	l, err := startLoad(f, expiryWorkers, expiryPause)
	if err != nil {
		return nil, err
	}
	defer l.end()
	began := time.Now()
	var all sync.WaitGroup
	late, errs := make([]time.Duration, expiries), make([]error, expiries)
	for i := range expiries {
		all.Go(func() { late[i], errs[i] = lateness(ctx, c, fmt.Sprintf("expiry-%d", i)) })
		if err := pause(ctx, expiryEvery); err != nil {
			return nil, err
		}
	}
	all.Wait()
	for _, err := range errs {
		if err != nil {
			return nil, err
		}
	}
	commit, lateSpread := spreadOf(l.between(began, time.Now())), spreadOf(late)
	return map[string]any{"late": lateSpread, "acquire": commit, "late_p99_by_acquire_p50": lateSpread.P99 / commit.P50}, nil
}

func lateness(ctx context.Context, c *client.Client, key string) (time.Duration, error) {
	asked := time.Now()
	if _, err := c.TryAcquire(ctx, key, client.WithLease(expiryLease)); err != nil {
		return 0, err
	}
	next, err := c.Acquire(ctx, key, client.WithWait(expiryWait), client.WithLease(loadLease))
	if err != nil {
		return 0, err
	}
	late := time.Since(asked) - expiryLease
	return late, next.Release(ctx)
}
