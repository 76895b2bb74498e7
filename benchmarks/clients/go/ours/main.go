package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"ticketing/client"
)

// figures are the results of one run.
type figures []struct {
	Name  string
	Value float64
}

var workloads = map[string]func(*client.Client) (figures, error){
	"pairs-1":  func(c *client.Client) (figures, error) { return pairs(c, 1) },
	"pairs-64": func(c *client.Client) (figures, error) { return pairs(c, 64) },
	"hold":     hold,
}

// measure runs the first of names in this process.
func measure(names []string) error {
	c, err := client.Dial(context.Background(), []string{*measureAt})
	if err != nil {
		return err
	}
	defer c.Close()
	got, err := workloads[names[0]](c)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(got)
}

// pairs has each goroutine acquire and release a key of its own, again and again.
func pairs(c *client.Client, goroutines int) (figures, error) {
	var stop atomic.Bool
	var count atomic.Int64
	ctx, cancel := context.WithCancel(context.Background()) // as an application's, it can be cancelled
	defer cancel()
	wait := inParallel(goroutines, func(key string) error {
		for !stop.Load() {
			lock, err := c.TryAcquire(ctx, key)
			if err == nil {
				err = lock.Release(ctx)
			}
			if err != nil {
				return err
			}
			count.Add(1)
		}
		return nil
	})
	time.Sleep(200 * time.Millisecond) // buffers and stacks grow
	first := count.Load()
	used, err := usageDuring(cmp.Or(*duration, 3*time.Second))
	n := float64(count.Load() - first)
	stop.Store(true)
	return figures{
		{"pairs a second", n / used.seconds},
		{"processor µs for a pair", used.processorSeconds * 1e6 / n},
		{"allocations for a pair", used.allocations / n},
		{"writes for a pair", used.writes / n},
	}, errors.Join(err, wait())
}

// hold measures the renewals alone, from when all locks are held.
func hold(c *client.Client) (figures, error) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var holding sync.WaitGroup
	holding.Add(*locks)
	var started atomic.Int64
	wait := inParallel(*locks, func(key string) error {
		// As in a real program, the locks are of all ages, and so do not fall due together.
		time.Sleep(*lease / 3 * time.Duration(started.Add(1)) / time.Duration(*locks))
		lock, err := c.Acquire(ctx, key, client.WithLease(*lease), client.WithWait(time.Minute))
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
	used, err := usageDuring(cmp.Or(*duration, *lease))
	stop()
	return figures{
		{"processor ms a second", used.processorSeconds * 1e3 / used.seconds},
		{"allocations a second", used.allocations / used.seconds},
		{"writes a second", used.writes / used.seconds},
	}, errors.Join(err, wait())
}

// inParallel calls f with n different keys. wait returns the first error.
func inParallel(n int, f func(key string) error) (wait func() error) {
	var all sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		all.Go(func() { errs[i] = f(fmt.Sprintf("bench/%d/%d", os.Getpid(), i)) })
	}
	return func() error {
		all.Wait()
		return cmp.Or(errs...)
	}
}

// usage is what this process has used.
type usage struct{ seconds, processorSeconds, allocations, writes float64 }

func usageDuring(d time.Duration) (usage, error) {
	a, errBefore := usageSoFar()
	time.Sleep(d)
	b, errAfter := usageSoFar()
	return usage{b.seconds - a.seconds, b.processorSeconds - a.processorSeconds, b.allocations - a.allocations, b.writes - a.writes},
		errors.Join(errBefore, errAfter)
}

var start = time.Now()

func usageSoFar() (u usage, err error) {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	var times syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &times); err != nil {
		return u, err
	}
	u = usage{time.Since(start).Seconds(), float64(times.Utime.Nano()+times.Stime.Nano()) / 1e9, float64(memory.Mallocs), 0}
	counters, err := os.ReadFile("/proc/self/io")
	if err == nil {
		_, writes, _ := strings.Cut(string(counters), "syscw:")
		_, err = fmt.Sscan(writes, &u.writes)
	}
	return u, err
}
