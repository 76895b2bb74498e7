// Command ours makes the runs of the Go client's benchmark with this project's client. It is also
// built against the client of a release, so it may use only the released API.
package main

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"ticketing/benchmarks/clients/go/load"
	"ticketing/client"
)

func main() {
	load.Main(map[string]func(load.Run) (load.Figures, error){"pairs": connected(pairs), "do": connected(do), "hold": connected(hold)})
}

func connected(workload func(*client.Client, load.Run) (load.Figures, error)) func(load.Run) (load.Figures, error) {
	return func(r load.Run) (load.Figures, error) {
		c, err := client.Dial(context.Background(), r.Addrs)
		if err != nil {
			return load.Figures{}, err
		}
		defer c.Close()
		return workload(c, r)
	}
}

// pairs tries once where the rival is redislock, which does the same, and otherwise waits as etcd's mutex does.
func pairs(c *client.Client, r load.Run) (load.Figures, error) {
	acquire := c.Acquire
	if r.Keys == load.Unique {
		acquire = c.TryAcquire
	}
	return r.Pairs(func(ctx context.Context, _ int, key string) error {
		lock, err := acquire(ctx, key)
		if err != nil {
			return err
		}
		return lock.Release(ctx)
	})
}

// do makes each pair with the one call that applications use, which also sets up renewal.
func do(c *client.Client, r load.Run) (load.Figures, error) {
	return r.Pairs(func(ctx context.Context, _ int, key string) error {
		return c.Do(ctx, key, func(context.Context, *client.Lock) error { return nil })
	})
}

// hold measures the renewals alone, for one lease from when each goroutine holds a lock.
func hold(c *client.Client, r load.Run) (load.Figures, error) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	lease := r.Duration
	var holding sync.WaitGroup
	holding.Add(r.Goroutines)
	wait := load.InParallel(r.Goroutines, func(goroutine int) error {
		// As in a real program, the locks are of all ages, and so do not fall due together.
		time.Sleep(lease / 3 * time.Duration(goroutine) / time.Duration(r.Goroutines))
		lock, err := c.Acquire(ctx, load.Key(goroutine), client.WithLease(lease), client.WithWait(time.Minute))
		holding.Done()
		if err != nil {
			return err
		}
		defer lock.Release(context.Background()) // after the measurement, so its error spoils nothing
		return lock.Hold(ctx, func(ctx context.Context) error {
			<-ctx.Done()
			return nil
		})
	})
	holding.Wait()
	runtime.GC() // of the garbage from acquiring
	got, err := load.Measure(lease, func() int64 { return 0 })
	stop()
	return got, errors.Join(err, wait())
}
