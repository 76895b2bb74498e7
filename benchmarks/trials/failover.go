package main

import (
	"context"
	"time"

	"ticketing/client"
	"ticketing/test/cluster"
)

const (
	kills        = 20
	failoverLoad = 8 // workers
)

// failover kills the leader under load, again and again, and tells how long
// after that the next leader's first grant came.
func failover(ctx context.Context, f *cluster.Cluster, c *client.Client) (any, error) {
	l, err := startLoad(f, failoverLoad, 0)
	if err != nil {
		return nil, err
	}
	defer l.end()
	var gaps []time.Duration
	for range kills {
		if err := settled(ctx, f); err != nil {
			return nil, err
		}
		leader, err := f.Leader(ctx)
		if err != nil {
			return nil, err
		}
		killed := time.Now()
		if err := f.Kill(leader); err != nil {
			return nil, err
		}
		// Asked for when it was dead: so it is not its own last answer.
		granted, err := l.firstAfter(ctx, time.Now())
		if err != nil {
			return nil, err
		}
		gaps = append(gaps, granted.Sub(killed))
		if err := f.Start(leader); err != nil {
			return nil, err
		}
	}
	return spreadOf(gaps), nil
}

// settled waits until all nodes are of use and nearly at the same slot.
func settled(ctx context.Context, f *cluster.Cluster) error {
	const near = 1000
	for {
		least, most := ^uint64(0), uint64(0)
		for n := 1; n <= f.Size(); n++ {
			s, err := f.Status(ctx, n)
			if err != nil || !f.Ready(ctx, n) {
				least = 0
				break
			}
			least, most = min(least, s.Applied), max(most, s.Applied)
		}
		if least > 0 && most-least < near {
			return nil
		}
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}
