package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/client"
	"ticketing/test/cluster"
)

// load is clients that acquire and release keys that nobody else wants. They are in
// a process of their own, so that what is measured of them is not how busy this one
// is.
type load struct {
	*child
	read sync.WaitGroup

	mu    sync.Mutex
	pairs []pair
}

// pair is one acquire: when it was asked for, and when the grant was there.
type pair struct{ asked, granted time.Time }

const loadLease = 30 * time.Second

// loadCommand makes this program such a process: it is followed by the number of
// workers, their pause after each pair, and the servers.
const loadCommand = "load"

func startLoad(f *cluster.Cluster, workers int, pause time.Duration) (*load, error) {
	args := append([]string{loadCommand, strconv.Itoa(workers), pause.String()}, f.Addrs()...)
	c, err := startChild(0, args...)
	if err != nil {
		return nil, err
	}
	l := &load{child: c}
	l.read.Go(l.take)
	return l, nil
}

// take reads the pairs that the process tells.
func (l *load) take() {
	for l.said.Scan() {
		var asked, granted int64
		if _, err := fmt.Sscan(l.said.Text(), &asked, &granted); err != nil {
			panic(fmt.Sprintf("BUG: the load says %q", l.said.Text()))
		}
		l.mu.Lock()
		l.pairs = append(l.pairs, pair{time.Unix(0, asked), time.Unix(0, granted)})
		l.mu.Unlock()
	}
}

func (l *load) end() {
	l.stdin.Close()
	l.read.Wait()
	l.child.end()
}

// beLoad is what such a process does, until its standard input ends.
func beLoad(args []string) error {
	workers, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	pause, err := time.ParseDuration(args[1])
	if err != nil {
		return err
	}
	c, err := client.Dial(context.Background(), args[2:])
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, stop := context.WithCancel(context.Background())
	var names atomic.Uint64
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for ctx.Err() == nil {
				onePair(ctx, c, names.Add(1))
				time.Sleep(pause)
			}
		})
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	stop()
	all.Wait()
	return err
}

// onePair acquires, tells when, and releases.
func onePair(ctx context.Context, c *client.Client, name uint64) {
	asked := time.Now()
	// Without a wait: the client asks again under a new leader, and a grant whose
	// answer went down with the old one holds the key for its lease.
	lock, err := c.TryAcquire(ctx, fmt.Sprintf("load-%d", name), client.WithLease(loadLease))
	if err != nil {
		return // that, the end, or nobody leads
	}
	fmt.Printf("%d %d\n", asked.UnixNano(), time.Now().UnixNano())
	_ = lock.Release(ctx) // or its lease ends it
}

// firstAfter waits for a grant that was asked for after t.
func (l *load) firstAfter(ctx context.Context, t time.Time) (time.Time, error) {
	for {
		l.mu.Lock()
		for i := len(l.pairs) - 1; i >= 0 && l.pairs[i].granted.After(t); i-- {
			if l.pairs[i].asked.Before(t) {
				continue
			}
			first := l.pairs[i].granted
			for _, p := range l.pairs[:i] {
				if p.asked.After(t) && p.granted.Before(first) {
					first = p.granted
				}
			}
			l.mu.Unlock()
			return first, nil
		}
		l.mu.Unlock()
		if err := pause(ctx, time.Millisecond); err != nil {
			return time.Time{}, err
		}
	}
}

// between returns how long the acquires took that were asked for from a until b.
func (l *load) between(a, b time.Time) (times []time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.pairs {
		if p.asked.After(a) && p.asked.Before(b) {
			times = append(times, p.granted.Sub(p.asked))
		}
	}
	return times
}

// pause lets d pass, unless ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// asking is how many acquires of eachOf are under way at a time.
const asking = 256

// eachOf does something count times, for asking at a time.
func eachOf(count int, do func(i int) error) error {
	var all sync.WaitGroup
	var next atomic.Int64
	errs := make([]error, asking)
	for w := range asking {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < count && errs[w] == nil; i = int(next.Add(1)) - 1 {
				errs[w] = do(i)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
