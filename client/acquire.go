package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"ticketing/proto"
)

// acquiring is what an acquire asks for.
type acquiring struct {
	// wait is how long to stand in the queue: 0 is one try, forever is as long
	// as the context lasts.
	wait  time.Duration
	lease time.Duration
	err   error
}

// AcquireOption configures an acquire.
type AcquireOption func(*acquiring)

// WithWait sets how long Acquire waits for the lock, in whole seconds from 1 to
// 65535. By default it waits until its context is done.
func WithWait(d time.Duration) AcquireOption {
	return func(a *acquiring) {
		if a.wait == 0 {
			a.err = fmt.Errorf("%w: TryAcquire does not wait", ErrArgument)
			return
		}
		a.wait = d
		a.err = errors.Join(a.err, wholeSeconds("wait", d))
	}
}

// WithLease sets the time after which the lock expires unless it is renewed, in
// whole seconds from 1 to 65535. The server counts it from the grant. The default
// is DefaultLease.
func WithLease(d time.Duration) AcquireOption {
	return func(a *acquiring) {
		a.lease = d
		a.err = errors.Join(a.err, wholeSeconds("lease", d))
	}
}

// Acquire locks key. If the key is held, it waits in a first-come, first-served
// queue. A key is 1 to 128 bytes of UTF-8 without spaces or line breaks.
//
// It returns when the lock is granted, the wait times out (ErrTimeout) or ctx is
// done. If no server can be reached, it retries for a few seconds longer than the
// wait and then returns ErrUnavailable.
//
// Other errors are ErrBusy, ErrAuth, ErrProtocol, ErrClosed, ErrArgument, and
// ErrLost if the grant arrived too late for any of the lease to be left. An error
// also matches ErrUnknownOutcome if an earlier attempt got no answer; that attempt
// may hold the key until its lease expires. A grant that arrives after ctx is done
// is released.
//
// The client knows when it sent the request, but not when the lease began. After a
// long wait, Acquire therefore renews the lease before it returns.
func (c *Client) Acquire(ctx context.Context, key string, options ...AcquireOption) (*Lock, error) {
	return c.acquire(ctx, key, acquiring{wait: forever, lease: DefaultLease}, options)
}

// TryAcquire is like Acquire, but returns ErrTimeout at once if the key is held.
// If no server can be reached, it fails after a few seconds.
//
// A server that runs with --wait-zero=block queues the request instead; TryAcquire
// then returns ErrUnavailable after a few seconds.
func (c *Client) TryAcquire(ctx context.Context, key string, options ...AcquireOption) (*Lock, error) {
	return c.acquire(ctx, key, acquiring{lease: DefaultLease}, options)
}

func (c *Client) acquire(ctx context.Context, key string, a acquiring, options []AcquireOption) (*Lock, error) {
	for _, option := range options {
		option(&a)
	}
	if err := errors.Join(a.err, checkKey(key)); err != nil {
		return nil, err
	}
	if !c.begin() {
		return nil, ErrClosed
	}
	defer c.workers.Done()
	began := c.now()
	r := request{Request: proto.Request{Op: proto.OpAcquire, Lease: uint16(a.lease / time.Second), Owner: newOwner(), Key: []byte(key)}}
	for wait := a.wait; ; {
		got, err := c.exchange(ctx, r, wait)
		if err != nil {
			return nil, err
		}
		switch {
		case got.op == proto.ReplyTimedOut && a.wait == forever:
			continue // more than the wire can carry
		case got.op == proto.ReplyTimedOut:
			return nil, openly(ErrTimeout, got.open)
		case got.op == proto.ReplyBusy:
			return nil, openly(ErrBusy, got.open)
		}
		since, err := c.confirm(ctx, r, got)
		if err == nil {
			return newLock(c, key, got.token, r.Lease, since), nil
		}
		c.giveBack(grant{r, got.token})
		again := errors.Is(err, ErrLost) || errors.Is(err, ErrUnavailable) && ctx.Err() == nil
		if wait = a.wait - (c.now() - began); !again || wait < time.Second {
			return nil, err
		}
	}
}

// confirm makes sure that a fresh grant has most of its lease before it, and
// returns when that lease was asked for. A grant may be as old as its request:
// if that took a while, then keep first, and count from the keep.
func (c *Client) confirm(ctx context.Context, r request, got decided) (since time.Duration, err error) {
	lease := seconds(r.Lease)
	if c.now()-got.since <= lease/10 {
		return got.since, nil
	}
	kept, err := c.exchange(ctx, request{Request: proto.Request{Op: proto.OpKeep, Token: got.token, Lease: r.Lease, Key: r.Key}}, 0)
	switch {
	case err != nil:
		return 0, err
	case kept.op == proto.ReplyNotHeld || c.now()-kept.since >= surely(r.Lease):
		return 0, ErrLost
	}
	return kept.since, nil
}

// newOwner names one acquire. Two with the same name can't be told apart on one
// connection, so it is drawn from all 64 bits.
func newOwner() uint64 { return rand.Uint64() }

func checkKey(key string) error {
	if !proto.ValidKey([]byte(key)) {
		return fmt.Errorf("%w: key %q must be 1 to %d bytes of UTF-8 without spaces or line breaks", ErrArgument, key, proto.KeyMaxBytes)
	}
	return nil
}

// wholeSeconds refuses what the wire can't say, rather than to round it.
func wholeSeconds(what string, d time.Duration) error {
	if d%time.Second != 0 || d < time.Second || d > durationMaxSeconds*time.Second {
		return fmt.Errorf("%w: %s %v is not a whole number of seconds from 1 to %d", ErrArgument, what, d, durationMaxSeconds)
	}
	return nil
}
