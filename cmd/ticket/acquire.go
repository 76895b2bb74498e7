package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"ticketing/client"
)

// Run prints the token of a lock that outlives this program.
func (f *acquireFlags) Run(g *globals, out *output) error {
	c, lock, err := f.lock(g, f.Key, catchSignals())
	if err != nil {
		return err
	}
	defer c.Close()
	err = out.result(struct {
		Key    string `json:"key"`
		Token  uint64 `json:"token,string"`
		LeaseS int    `json:"lease_s"`
	}{lock.Key(), lock.Token(), int(time.Duration(f.Lease).Seconds())}, "%d\n", lock.Token())
	if err != nil { // nobody has the token
		return errors.Join(notAcquired(f.Key, err), release(lock))
	}
	return nil
}

// lock connects and waits for the key, or for a signal. Without an error the
// caller closes the Client.
func (f *lockFlags) lock(g *globals, key lockKey, signals <-chan os.Signal) (*client.Client, *client.Lock, error) {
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
	c, lock, err := f.connectAndAcquire(ctx, g, key)
	cancel()
	s := <-came
	switch {
	case s == nil && err == nil:
		return c, lock, nil
	case s == nil:
		return nil, nil, notAcquired(key, err)
	case err == nil:
		err = release(lock)
		c.Close()
		return nil, nil, errors.Join(endedBy(s), err)
	}
	return nil, nil, endedBy(s)
}

func (f *lockFlags) connectAndAcquire(ctx context.Context, g *globals, key lockKey) (*client.Client, *client.Lock, error) {
	c, err := g.dial(ctx, time.Duration(f.Wait))
	if err != nil {
		return nil, nil, err
	}
	lock, err := f.acquire(ctx, c, key)
	if err != nil {
		c.Close()
		return nil, nil, err
	}
	return c, lock, nil
}

func endedBy(s os.Signal) error {
	return signalError{s.(syscall.Signal), "not acquired: " + s.String()}
}

func notAcquired(key lockKey, err error) error {
	if coded := (exitError{}); errors.As(err, &coded) || errors.Is(err, client.ErrArgument) {
		return err
	}
	return exitError{exitNotAcquired, fmt.Errorf("%s not acquired: %w", printable(string(key)), err)}
}

// Run releases a lock.
func (f *releaseFlags) Run(g *globals, out *output) error {
	c, err := g.dial(context.Background(), 0)
	if err != nil {
		return f.notReleased(err)
	}
	defer c.Close()
	if err := c.Release(context.Background(), string(f.Key), f.Token); err != nil {
		return f.notReleased(err)
	}
	return out.result(struct {
		Key      string `json:"key"`
		Token    uint64 `json:"token,string"`
		Released bool   `json:"released"`
	}{string(f.Key), f.Token, true}, "")
}

func (f *releaseFlags) notReleased(err error) error {
	coded := exitError{code: exitNotAcquired}
	switch {
	case errors.As(err, &coded), errors.Is(err, client.ErrArgument):
		return err
	case errors.Is(err, client.ErrNotHeld):
		coded.code = exitNo
	}
	return exitError{coded.code, fmt.Errorf("%s not released: %w", printable(string(f.Key)), err)}
}
