package main

import (
	"context"
	"fmt"
	"time"

	"ticketing/client"
	"ticketing/test/cluster"
)

const (
	awayKeys     = 200_000 // held to the end: the snapshot has them
	awayCommands = 1_000_000
	awayLease    = time.Hour
	awayWorkers  = 4 // of the load of the others
	awayCalm     = 10 * time.Second
	caughtUp     = 100 // slots behind
)

// catchup keeps a follower away for a million commands, then brings it back, and
// then once more with an empty store, and tells how long it takes each time to
// have what it lacks, and how long the acquires of others take before and
// meanwhile.
func catchup(ctx context.Context, f *cluster.Cluster, c *client.Client) (any, error) {
	if err := holdKeys(ctx, c); err != nil {
		return nil, err
	}
	l, err := startLoad(f, awayWorkers, time.Millisecond)
	if err != nil {
		return nil, err
	}
	defer l.end()
	calm, err := calmly(ctx, l)
	if err != nil {
		return nil, err
	}
	leader, err := f.Leader(ctx)
	if err != nil {
		return nil, err
	}
	away := leader%f.Size() + 1
	if err := f.Kill(away); err != nil {
		return nil, err
	}
	if err := pairs(ctx, c); err != nil {
		return nil, err
	}
	two, err := calmly(ctx, l)
	if err != nil {
		return nil, err
	}
	back, err := comeBack(ctx, f, l, leader, away, func() error { return f.Start(away) })
	if err != nil {
		return nil, err
	}
	if err := f.Kill(away); err != nil {
		return nil, err
	}
	empty, err := comeBack(ctx, f, l, leader, away, func() error { return f.StartWithNewStore(ctx, away) })
	if err != nil {
		return nil, err
	}
	return map[string]any{"keys": awayKeys, "commands": awayCommands, "others_calm": calm, "others_calm_of_two": two,
		"back": back.against(calm), "empty": empty.against(calm)}, nil
}

// returned is a node that came back.
type returned struct {
	took   time.Duration
	others spread
}

func (r returned) against(calm spread) map[string]any {
	return map[string]any{"caught_up_s": r.took.Seconds(), "others": r.others, "p99_by_calm": r.others.P99 / calm.P99}
}

// comeBack starts a node and waits until it is of use and has all that the
// leader has, nearly.
func comeBack(ctx context.Context, f *cluster.Cluster, l *load, leader, n int, start func() error) (returned, error) {
	began := time.Now()
	if err := start(); err != nil {
		return returned{}, err
	}
	for {
		of, err := f.Status(ctx, leader)
		if err != nil {
			return returned{}, err
		}
		if of.Role != "leader" {
			return returned{}, fmt.Errorf("node %d, which led, is a %s", leader, of.Role)
		}
		s, err := f.Status(ctx, n)
		if err == nil && f.Ready(ctx, n) && s.Applied+caughtUp >= of.Applied {
			break
		}
		if err := pause(ctx, 20*time.Millisecond); err != nil {
			return returned{}, err
		}
	}
	over := time.Now()
	return returned{over.Sub(began), spreadOf(l.between(began, over))}, nil
}

// calmly lets the load run for a while and tells how long its acquires took.
func calmly(ctx context.Context, l *load) (spread, error) {
	began := time.Now()
	err := pause(ctx, awayCalm)
	return spreadOf(l.between(began, time.Now())), err
}

func holdKeys(ctx context.Context, c *client.Client) error {
	return eachOf(awayKeys, func(i int) error {
		_, err := c.TryAcquire(ctx, fmt.Sprintf("held-%d", i), client.WithLease(awayLease))
		return err
	})
}

// pairs asks for the million commands.
func pairs(ctx context.Context, c *client.Client) error {
	return eachOf(awayCommands/2, func(i int) error {
		lock, err := c.TryAcquire(ctx, fmt.Sprintf("away-%d", i), client.WithLease(loadLease))
		if err != nil {
			return err
		}
		return lock.Release(ctx)
	})
}
