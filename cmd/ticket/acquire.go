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
	"ticketing/internal/clientenv"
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
	c, lock, err := f.lock(context.Background(), g, out, f.Key, catchSignals())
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
func (f *lockFlags) lock(
	ctx context.Context, g *globals, out *output, keys keyList, signals <-chan os.Signal,
) (*client.Client, *client.Lock, error) {
	watched := out.hasAudience()
	if watched {
		out.showSplit(keys)
	}
	ctx, cancel := context.WithCancel(ctx)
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
		// Nobody reads along in a job, but its refusal may come from a key that it never meant to lock.
		if !watched && (diagnose(err) == reasonHeld || errors.Is(err, client.ErrDenied)) {
			out.showSplit(keys)
		}
		return nil, nil, g.notDone(keys, "acquired", err)
	case err == nil:
		err = release(lock)
		c.Close()
		return nil, nil, errors.Join(endedBy(s), err)
	}
	return nil, nil, endedBy(s)
}

// connectAndAcquire gives both steps one deadline.
func (f *lockFlags) connectAndAcquire(ctx context.Context, g *globals, out *output, keys keyList) (*client.Client, *client.Lock, error) {
	log := clientLog{out: out, began: time.Now()}
	waiting, cancel := context.WithTimeout(ctx, f.wait()+leaderAllowance)
	defer cancel()
	// A script that reads JSON expects one object, and a limited wait ends with an error that says it all.
	if f.wait() > 0 && !out.quiet && (!out.json || f.wait() == forever) {
		log.waiting = waiting
	}
	c, err := f.connect(waiting, g, log)
	if err != nil {
		return nil, nil, err
	}
	out.warnIfHeldAsName(waiting, c, keys)
	rest := f.wait()
	if rest != forever {
		rest -= time.Since(log.began)
	}
	set, err := f.acquire(waiting, c, out, keys, rest)
	if err == nil {
		return c, set.Lock, nil
	}
	cancel()
	c.Close()
	if diagnose(err) == reasonHeld {
		// After a longer wait, the Go client has recognised a denial by itself.
		r := refusal{err: err, keys: keys, quiet: out.quiet, maybeDenied: g.AuthTokenFile != "" && rest < time.Second}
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

// wait is 0 for a single try.
func (f *lockFlags) wait() time.Duration {
	if f.Nonblock {
		return 0
	}
	return time.Duration(f.Wait)
}

func (f *lockFlags) connect(ctx context.Context, g *globals, log clientLog) (*client.Client, error) {
	if f.wait() == 0 {
		return g.dialOnce(ctx, log)
	}
	defer log.out.showWaiting("a server at "+strings.Join(clientenv.SplitList(g.Addr), ", "), f.wait())()
	return g.dial(ctx, log)
}

// acquire queues for rest, which is what connecting has left of the wait.
func (f *lockFlags) acquire(ctx context.Context, c *client.Client, out *output, keys keyList, rest time.Duration) (*client.Set, error) {
	options := []client.AcquireOption{client.WithNote(*f.Note)}
	if f.followsLimit {
		options = append(options, client.AutoRenew())
	} else {
		options = append(options, client.WithLease(time.Duration(f.Lease)))
	}
	if f.Shared {
		options = append(options, client.Shared())
	} else if f.Limit != nil {
		options = append(options, client.WithLimit(*f.Limit))
	}
	if rest <= 0 {
		return c.TryAcquireSet(ctx, keys.sorted(), options...)
	}
	defer out.showWaiting("the lock "+printable(string(keys)), f.wait())()
	set, err := c.AcquireSet(ctx, keys.sorted(), append(options, client.WithWait(rest))...)
	if errors.Is(err, client.ErrUnsupported) && f.wait()%time.Second == 0 {
		// Release 1.0.0 takes only whole seconds, and the fraction is ours, not the user's.
		return c.AcquireSet(ctx, keys.sorted(), append(options, client.WithWait((rest+time.Second-1).Truncate(time.Second)))...)
	}
	return set, err
}

func endedBy(s os.Signal) error {
	return signalError{s.(syscall.Signal), "not acquired: " + s.String()}
}

// Run renews a lease.
func (f *renewFlags) Run(g *globals, out *output) error {
	lease := time.Duration(f.Lease)
	err := g.request(func(ctx context.Context, c *client.Client) error { return c.Keep(ctx, f.Key.first(), f.Token, lease) })
	if err != nil {
		return g.notDone(f.Key, "renewed", err)
	}
	return out.result(grant{string(f.Key), f.Token, lease.Seconds(), nil}, "")
}

// Run releases a lock.
func (f *releaseFlags) Run(g *globals, out *output) error {
	err := g.request(func(ctx context.Context, c *client.Client) error {
		if f.After == 0 {
			return c.Release(ctx, f.Key.first(), f.Token)
		}
		return c.ReleaseAfter(ctx, f.Key.first(), f.Token, time.Duration(f.After))
	})
	if err != nil {
		return g.notDone(f.Key, "released", err)
	}
	return out.result(struct {
		Key      string  `json:"key"`
		Token    uint64  `json:"token,string"`
		Released bool    `json:"released"`
		AfterS   float64 `json:"after_s,omitempty"`
	}{string(f.Key), f.Token, true, time.Duration(f.After).Seconds()}, "")
}

// notDone gives a failed request its message, reason and exit code.
func (g *globals) notDone(keys keyList, verb string, err error) error {
	code := exitNotAcquired
	switch {
	case errors.As(err, new(exitError)):
		return err
	case errors.Is(err, client.ErrNotHeld):
		code = exitNo
	case errors.Is(err, client.ErrLeaseTooLong) && verb != "acquired": // a server has answered, and the lock is unchanged
		code = exitUsage
	case errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, client.ErrUnavailable):
		err = fmt.Errorf("%w: %w", client.ErrUnavailable, err) // the deadline is ticket's own
	}
	return exitError{code, fmt.Errorf("%s not %s: %w", printable(string(keys)), verb, keys.explainNotHeld(g.folder.advise(err)))}
}
