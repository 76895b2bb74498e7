package client

import (
	"context"
	"errors"
	"time"

	"ticketing/proto"
)

// Lock is a granted lock. It ends for good when its lease expires, when it is
// released, or when a renewal finds that it is no longer held.
//
// The server counts the lease from the grant, on its own clock. The grant happens
// after the acquire was sent, and each clock drifts by at most ρ (DriftPPM). So
// whatever the network does, the lease cannot expire before
//
//	time the acquire (or renewal) was sent + lease · (1-ρ)/(1+ρ)
//
// on the client's clock. The Lost channel is closed at that moment.
type Lock struct {
	tenure
	client *Client
	key    string
}

func newLock(c *Client, key string, token uint64, lease uint16, since time.Duration) *Lock {
	l := &Lock{client: c, key: key}
	l.begin(c, token, lease, since)
	return l
}

// Key returns the locked key.
func (l *Lock) Key() string { return l.key }

// Remaining returns how long the lock is guaranteed to last without a renewal,
// unless somebody releases it. It returns 0 once the lock has ended.
func (l *Lock) Remaining() time.Duration { return max(l.left(), 0) }

// Keep renews the lease once, so that it expires no earlier than one lease
// duration from now. It returns ErrLost if the lock has ended. Other errors are
// those of Release; after them the lock stays valid until Lost is closed.
func (l *Lock) Keep(ctx context.Context) error {
	left := l.left()
	if left <= 0 {
		return ErrLost
	}
	// Nothing that comes after the end of the lease is of use.
	inTime, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	got, err := l.client.exchange(inTime, request{Request: proto.Request{Op: proto.OpKeep, Token: l.token, Lease: l.lease, Key: []byte(l.key)}}, 0)
	switch {
	case ctx.Err() != nil && err != nil:
		return err
	case inTime.Err() != nil && err != nil:
		l.finish()
		return ErrLost
	case err != nil:
		return err
	case got.op == proto.ReplyNotHeld || !l.believe(got.since):
		l.finish()
		return ErrLost
	}
	return nil
}

// Keep renews the lease of the lock on key that was granted with token, to this or
// any other Client, so that it expires no earlier than lease from now. It does not
// postpone Lost of a Lock; use Lock.Keep for that. The errors are those of Release.
func (c *Client) Keep(ctx context.Context, key string, token uint64, lease time.Duration) error {
	if err := errors.Join(checkKey(key), wholeSeconds("lease", lease)); err != nil {
		return err
	}
	got, err := c.exchange(ctx, request{Request: proto.Request{Op: proto.OpKeep, Token: token, Lease: uint16(lease / time.Second), Key: []byte(key)}}, 0)
	if err == nil && got.op == proto.ReplyNotHeld {
		return ErrNotHeld
	}
	return err
}

// Hold calls work and returns its result. Meanwhile it renews the lease three
// times per lease duration. The context passed to work is cancelled when the lock
// is lost (with the cause ErrLost) or ctx is done.
//
// Renewal stops when work returns, panics or exits its goroutine. Hold does not
// release the lock: call Release, or let the lease expire.
func (l *Lock) Hold(ctx context.Context, work func(context.Context) error) error {
	return hold(ctx, work, l.keepOn)
}

// keepOn keeps the lease until ctx is over (nil) or the lock is (ErrLost).
func (l *Lock) keepOn(ctx context.Context) error {
	pause := seconds(l.lease) / 3
	// Work may begin long after the acquire: part of the lease is used up then.
	next := time.NewTimer(min(pause, l.left()-pause))
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.lost:
			return ErrLost
		case <-next.C:
		}
		switch err := l.Keep(ctx); {
		case err == nil:
			next.Reset(pause)
		case errors.Is(err, ErrLost):
			return err
		default:
			next.Reset(pause / 4)
		}
	}
}

// Release releases the lock, which passes to the first waiter. Lost is closed
// before the request is sent, whatever its outcome. The errors are those of
// Client.Release; ErrNotHeld means that the lock had already ended.
func (l *Lock) Release(ctx context.Context) error {
	l.finish()
	return l.client.Release(ctx, l.key, l.token)
}
