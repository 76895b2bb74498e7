package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/test/cluster"
)

const (
	storms       = 5
	stormKeys    = 20_000
	stormLease   = 15 * time.Second
	stormWait    = 60 * time.Second
	stormWorkers = 4
	stormCalm    = 3 * time.Second
)

// storm holds many keys, on half of which somebody waits, lets all their leases
// end together, and tells how long that takes to be dealt with, and how long the
// acquires of others took before and meanwhile; again and again.
func storm(ctx context.Context, f *cluster.Cluster, _ *client.Client) (any, error) {
	l, err := startLoad(f, stormWorkers, time.Millisecond)
	if err != nil {
		return nil, err
	}
	defer l.end()
	var all []stormed
	var by []float64
	for i := range storms {
		s, err := oneStorm(ctx, f, l, i)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
		by = append(by, s.Storm.P99/s.Calm.P99)
	}
	slices.Sort(by)
	return map[string]any{"keys": stormKeys, "storms": all, "p99_by_calm_median": by[len(by)/2]}, nil
}

// stormed is what one storm did.
type stormed struct {
	Spent float64 `json:"leases_ended_within_s"`
	Late  float64 `json:"done_s_after_last_deadline"`
	Calm  spread  `json:"others_calm"`
	Storm spread  `json:"others_storm"`
}

func oneStorm(ctx context.Context, f *cluster.Cluster, l *load, i int) (s stormed, err error) {
	crowd, first, last, err := startCrowd(f, i)
	if err != nil {
		return s, err
	}
	defer crowd.end()
	if err := pause(ctx, time.Until(first.Add(-stormCalm))); err != nil {
		return s, err
	}
	calmFrom := time.Now()
	if err := pause(ctx, time.Until(first)); err != nil {
		return s, err
	}
	stormFrom := time.Now()
	if err := stormIsOver(ctx, f); err != nil {
		return s, err
	}
	over := time.Now()
	return stormed{
		last.Sub(first).Seconds(), over.Sub(last).Seconds(),
		spreadOf(l.between(calmFrom, stormFrom)), spreadOf(l.between(stormFrom, over)),
	}, nil
}

// stormIsOver waits until nobody waits and only they hold keys.
func stormIsOver(ctx context.Context, f *cluster.Cluster) error {
	leader, err := f.Leader(ctx)
	if err != nil {
		return err
	}
	for {
		s, err := f.Status(ctx, leader)
		if err != nil || s.Waiters == 0 && s.Keys <= stormKeys/2+stormWorkers {
			return err
		}
		if err := pause(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
}

// crowdCommand makes this program the clients that a storm is about, which would
// be on other machines and so give way to the servers here. It is followed by the
// number of the storm and the servers. What its waiters were granted is released when
// it ends.
const (
	crowdCommand  = "crowd"
	crowdNiceness = 15
)

// startCrowd returns when all keys are held, with the times at which the first and
// the last of the leases end.
func startCrowd(f *cluster.Cluster, i int) (c *child, first, last time.Time, err error) {
	if c, err = startChild(crowdNiceness, append([]string{crowdCommand, fmt.Sprint(i)}, f.Addrs()...)...); err != nil {
		return nil, first, last, err
	}
	var began, ended int64
	if c.said.Scan() {
		_, err = fmt.Sscan(c.said.Text(), &began, &ended)
	}
	if err != nil || began == 0 {
		c.end()
		return nil, first, last, fmt.Errorf("the crowd says %q: %v", c.said.Text(), err)
	}
	return c, time.Unix(0, began).Add(stormLease), time.Unix(0, ended).Add(stormLease), nil
}

func beCrowd(args []string) error {
	c, err := client.Dial(context.Background(), args[1:])
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	key := func(i int) string { return strings.Join([]string{"storm", args[0], fmt.Sprint(i)}, "-") }
	began := time.Now()
	if err := eachOf(stormKeys, func(i int) error {
		_, err := c.TryAcquire(ctx, key(i), client.WithLease(stormLease))
		return err
	}); err != nil {
		return err
	}
	fmt.Println(began.UnixNano(), time.Now().UnixNano())
	var waiters sync.WaitGroup
	for i := range stormKeys / 2 {
		waiters.Go(func() {
			if lock, err := c.Acquire(ctx, key(i), client.WithWait(stormWait), client.WithLease(stormWait)); err == nil {
				<-ctx.Done()
				_ = lock.Release(context.Background())
			}
		})
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	stop()
	waiters.Wait()
	return err
}
