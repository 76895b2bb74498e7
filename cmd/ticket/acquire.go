package main

import (
	"cmp"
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
	Key    string  `json:"key"`
	Token  uint64  `json:"token,string"`
	LeaseS float64 `json:"lease_s"`
	Place  *int    `json:"place,omitempty"`
}

// Run prints the token of a lock that outlives this program.
func (f *acquireFlags) Run(g *globals, out *output) error {
	f.Note = cmp.Or(f.Note, new(defaultNote(os.Getppid(), ""))) // the calling script is the holder
	c, lock, err := f.lock(g, out, f.Key, catchSignals())
	if err != nil {
		return err
	}
	defer c.Close()
	err = out.result(grant{string(f.Key), lock.Token(), time.Duration(f.Lease).Seconds(), f.placeOf(lock)}, "%d\n", lock.Token())
	if err != nil { // nobody has the token
		return errors.Join(exitError{exitNotAcquired, fmt.Errorf("%s not acquired: %w", printable(lock.Key()), err)}, release(lock))
	}
	return nil
}

// lock connects and waits for the key, or for a signal. Without an error the
// caller closes the Client.
func (f *lockFlags) lock(g *globals, out *output, keys keyList, signals <-chan os.Signal) (*client.Client, *client.Lock, error) {
	out.showSplit(keys)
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
	c, lock, err := f.connectAndAcquire(ctx, g, out, keys)
	cancel()
	s := <-came
	switch {
	case s == nil && err == nil:
		return c, lock, nil
	case s == nil:
		return nil, nil, notDone(keys, "acquired", err)
	case err == nil:
		err = release(lock)
		c.Close()
		return nil, nil, errors.Join(endedBy(s), err)
	}
	return nil, nil, endedBy(s)
}

func (f *lockFlags) connectAndAcquire(ctx context.Context, g *globals, out *output, keys keyList) (*client.Client, *client.Lock, error) {
	c, err := f.connect(ctx, g, out, keys)
	if err != nil {
		return nil, nil, err
	}
	set, err := f.acquire(ctx, c, out, keys)
	if err == nil {
		return c, set.Lock, nil
	}
	c.Close()
	if reason, _ := diagnose(err); reason == reasonHeld {
		// After a longer wait, the Go client has recognised a denial by itself.
		r := refusal{err: err, keys: keys, quiet: out.quiet, maybeDenied: g.AuthTokenFile != "" && (f.Nonblock || time.Duration(f.Wait) < time.Second)}
		err = r.explain(ctx, g, realNetwork)
	}
	return nil, nil, err
}

// placeOf is nil unless lock is a place in a semaphore.
func (f *lockFlags) placeOf(lock *client.Lock) *int {
	if f.Limit == nil || lock.Place() < 0 {
		return nil
	}
	return new(lock.Place())
}

func (f *lockFlags) triesOnce() bool { return f.Nonblock || f.Wait == 0 }

func (f *lockFlags) connect(ctx context.Context, g *globals, out *output, keys keyList) (*client.Client, error) {
	if f.triesOnce() {
		return g.dialOnce(ctx, keys)
	}
	defer out.showWaiting("a server at "+strings.Join(splitList(g.Addr), ", "), time.Duration(f.Wait))()
	return g.dial(ctx, keys, time.Duration(f.Wait))
}

func (f *lockFlags) acquire(ctx context.Context, c *client.Client, out *output, keys keyList) (*client.Set, error) {
	options := []client.AcquireOption{client.WithLease(time.Duration(f.Lease)), client.WithNote(*f.Note)}
	if f.Shared {
		options = append(options, client.Shared())
	} else if f.Limit != nil {
		options = append(options, client.WithLimit(*f.Limit))
	}
	if f.triesOnce() {
		return c.TryAcquireSet(ctx, keys.sorted(), options...)
	}
	defer out.showWaiting("the lock "+printable(string(keys)), time.Duration(f.Wait))()
	return c.AcquireSet(ctx, keys.sorted(), append(options, client.WithWait(time.Duration(f.Wait)))...)
}

func endedBy(s os.Signal) error {
	return signalError{s.(syscall.Signal), "not acquired: " + s.String()}
}

// Run renews a lease.
func (f *renewFlags) Run(g *globals, out *output) error {
	lease := time.Duration(f.Lease)
	c, err := g.dial(context.Background(), f.Key, 0)
	if err == nil {
		defer c.Close()
		err = c.Keep(context.Background(), f.Key.first(), f.Token, lease)
	}
	if err != nil {
		return notDone(f.Key, "renewed", err)
	}
	return out.result(grant{string(f.Key), f.Token, lease.Seconds(), nil}, "")
}

// Run releases a lock.
func (f *releaseFlags) Run(g *globals, out *output) error {
	c, err := g.dial(context.Background(), f.Key, 0)
	if err == nil {
		defer c.Close()
		err = c.Release(context.Background(), f.Key.first(), f.Token)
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
func notDone(keys keyList, verb string, err error) error {
	code := exitNotAcquired
	switch {
	case errors.As(err, new(exitError)):
		return err
	case errors.Is(err, client.ErrNotHeld):
		code = exitNo
	}
	return exitError{code, fmt.Errorf("%s not %s: %w", printable(string(keys)), verb, explain(err))}
}
