package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"ticketing/client"
)

// grant is the JSON result of acquire and renew.
type grant struct {
	Key    string `json:"key"`
	Token  uint64 `json:"token,string"`
	LeaseS int    `json:"lease_s"`
}

// Run prints the token of a lock that outlives this program.
func (f *acquireFlags) Run(g *globals, out *output) error {
	c, lock, err := f.lock(g, out, f.Key, catchSignals())
	if err != nil {
		return err
	}
	defer c.Close()
	err = out.result(grant{lock.Key(), lock.Token(), int(time.Duration(f.Lease).Seconds())}, "%d\n", lock.Token())
	if err != nil { // nobody has the token
		return errors.Join(exitError{exitNotAcquired, fmt.Errorf("%s not acquired: %w", printable(lock.Key()), err)}, release(lock))
	}
	return nil
}

// lock connects and waits for the key, or for a signal. Without an error the
// caller closes the Client.
func (f *lockFlags) lock(g *globals, out *output, key lockKey, signals <-chan os.Signal) (*client.Client, *client.Lock, error) {
	ctx, cancel := context.WithCancel(context.Background())
	came := make(chan os.Signal, 1)
	go func() {
		defer close(came)
		select {
		case s := <-signals:
			came <- s
			cancel()
		case <-ctx.Done():
		}
	}()
	c, lock, err := f.connectAndAcquire(ctx, g, out, key)
	cancel()
	s := <-came
	switch {
	case s == nil && err == nil:
		return c, lock, nil
	case s == nil:
		return nil, nil, notDone(key, "acquired", err)
	case err == nil:
		err = release(lock)
		c.Close()
		return nil, nil, errors.Join(endedBy(s), err)
	}
	return nil, nil, endedBy(s)
}

func (f *lockFlags) connectAndAcquire(ctx context.Context, g *globals, out *output, key lockKey) (*client.Client, *client.Lock, error) {
	c, err := f.connect(ctx, g, out)
	if err != nil {
		return nil, nil, err
	}
	lock, err := f.acquire(ctx, c, out, key)
	if err != nil {
		c.Close()
		return nil, nil, err
	}
	return c, lock, nil
}

func (f *lockFlags) triesOnce() bool { return f.Nonblock || f.Wait == 0 }

func (f *lockFlags) connect(ctx context.Context, g *globals, out *output) (*client.Client, error) {
	if f.triesOnce() {
		return g.dialOnce(ctx)
	}
	defer out.showWaiting("a server at "+strings.Join(splitList(g.Addr), ", "), time.Duration(f.Wait))()
	return g.dial(ctx, time.Duration(f.Wait))
}

func (f *lockFlags) acquire(ctx context.Context, c *client.Client, out *output, key lockKey) (*client.Lock, error) {
	lease := client.WithLease(time.Duration(f.Lease))
	if f.triesOnce() {
		return c.TryAcquire(ctx, string(key), lease)
	}
	defer out.showWaiting("the lock "+printable(string(key)), time.Duration(f.Wait))()
	return waitInParts(time.Duration(f.Wait), func(part time.Duration) (*client.Lock, error) {
		return c.Acquire(ctx, string(key), client.WithWait(part), lease)
	})
}

func endedBy(s os.Signal) error {
	return signalError{s.(syscall.Signal), "not acquired: " + s.String()}
}

// Run renews a lease.
func (f *renewFlags) Run(g *globals, out *output) error {
	lease := time.Duration(f.Lease)
	c, err := g.dial(context.Background(), 0)
	if err == nil {
		defer c.Close()
		err = c.Keep(context.Background(), string(f.Key), f.Token, lease)
	}
	if err != nil {
		return notDone(f.Key, "renewed", err)
	}
	return out.result(grant{string(f.Key), f.Token, int(lease.Seconds())}, "")
}

// Run releases a lock.
func (f *releaseFlags) Run(g *globals, out *output) error {
	c, err := g.dial(context.Background(), 0)
	if err == nil {
		defer c.Close()
		err = c.Release(context.Background(), string(f.Key), f.Token)
	}
	if err != nil {
		return notDone(f.Key, "released", err)
	}
	return out.result(struct {
		Key      string `json:"key"`
		Token    uint64 `json:"token,string"`
		Released bool   `json:"released"`
	}{string(f.Key), f.Token, true}, "")
}

// notDone gives a failed request its message, reason and exit code.
func notDone(key lockKey, verb string, err error) error {
	code := exitNotAcquired
	switch {
	case errors.As(err, new(exitError)), errors.Is(err, client.ErrArgument):
		return err
	case errors.Is(err, client.ErrNotHeld):
		code = exitNo
	}
	return exitError{code, fmt.Errorf("%s not %s: %w", printable(string(key)), verb, explain(err))}
}
