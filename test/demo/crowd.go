package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/test/register"
)

const (
	workers   = 8
	turnTime  = 2 * time.Millisecond
	turnWait  = 20 * time.Second
	turnLease = 2 * time.Second
)

// crowd is the workers, each with a client of its own.
type crowd struct {
	clients   []*client.Client
	registers []*register.Register

	stopping context.Context
	halt     context.CancelFunc
	working  sync.WaitGroup

	mu   sync.Mutex
	last time.Time     // grant of the latest lock
	gap  time.Duration // the longest between two grants since it was set to 0
}

func newCrowd(ctx context.Context, addrs []string) (*crowd, error) {
	c := &crowd{}
	for _, key := range []string{"invoices", "backups", "reports"} {
		c.registers = append(c.registers, register.New(key))
	}
	c.stopping, c.halt = context.WithCancel(context.Background())
	for range workers {
		cl, err := client.Dial(ctx, addrs)
		if err != nil {
			return nil, err
		}
		c.clients = append(c.clients, cl)
	}
	return c, nil
}

func (c *crowd) start() {
	for _, cl := range c.clients {
		c.working.Go(func() {
			for c.stopping.Err() == nil {
				c.turn(cl, c.registers[rand.IntN(len(c.registers))])
			}
		})
	}
}

// turn takes a lock, counts, and gives it back.
func (c *crowd) turn(cl *client.Client, r *register.Register) {
	lock, err := cl.Acquire(c.stopping, r.Key(), client.WithWait(turnWait), client.WithLease(turnLease))
	if err != nil {
		return // while nobody leads, and at the end
	}
	c.granted()
	if value, ok := r.Enter(lock.Token(), lock.Lost()); ok {
		time.Sleep(turnTime)
		r.Leave(lock.Token(), value+1)
	}
	// Whatever it says, the lock is over: released, or by the end of its lease.
	_ = lock.Release(context.Background())
}

func (c *crowd) granted() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.gap = max(c.gap, now.Sub(c.last))
	c.last = now
}

// turns that were written.
func (c *crowd) turns() (n int) {
	for _, r := range c.registers {
		n += r.Writes()
	}
	return n
}

// work lets d pass, and then looks for broken promises.
func (c *crowd) work(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return c.broken()
	}
}

func (c *crowd) broken() error {
	var errs []error
	for _, r := range c.registers {
		errs = append(errs, r.Broken())
	}
	return errors.Join(errs...)
}

// firstTurnAfter waits for a lock that is granted after t, and returns how
// long after.
func (c *crowd) firstTurnAfter(ctx context.Context, t time.Time) (time.Duration, error) {
	for {
		c.mu.Lock()
		last := c.last
		c.mu.Unlock()
		if last.After(t) {
			return last.Sub(t), nil
		}
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("no lock is granted any more: %w", ctx.Err())
		case <-time.After(time.Millisecond):
		}
	}
}

// longestGap returns the longest time between two grants since it was asked
// for last.
func (c *crowd) longestGap() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	gap := c.gap
	c.gap = 0
	return gap
}

// stop ends the work.
func (c *crowd) stop() {
	c.halt()
	c.working.Wait()
}

// end closes the clients, and says what was broken.
func (c *crowd) end() error {
	c.stop()
	for _, cl := range c.clients {
		cl.Close()
	}
	return c.broken()
}
