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
	pool    *pool
	keys    []string
	token   uint64
	place   int
	lease   *leaseTracker
	renewed chan struct{}
}

func newLock(p *pool, r *request, got answer) *Lock {
	l := &Lock{p, r.keys, got.token, int(got.place), trackLease(p.client.now, r.lease, got.since), make(chan struct{}, 1)}
	if r.limit == 0 || len(r.keys) > 1 {
		l.place = -1
	}
	if r.caller != nil { // the gateway drops l at once, and the timer would keep it for the whole lease
		l.lease.timer.Stop()
	}
	return l
}

// Key returns the locked key; for a Set, the first.
func (l *Lock) Key() string { return l.keys[0] }

// Token returns the fencing token, which is higher than that of every earlier
// grant of any key.
func (l *Lock) Token() uint64 { return l.token }

// Place returns a number from 0 to the limit minus one (see WithLimit) that no other
// holder of the key has. Use it to pick one of several resources. It is -1 for a
// shared lock and for several keys.
func (l *Lock) Place() int { return l.place }

// Lost returns a channel that is closed as soon as the lock is no longer
// guaranteed to be held: just before its lease can expire on the server, when a
// renewal finds it gone, or on Release. After the machine resumes from suspend,
// this can be up to a second late.
func (l *Lock) Lost() <-chan struct{} { return l.lease.lost }

// Remaining returns how long the lock is guaranteed to last without a renewal,
// unless somebody releases it. It returns 0 once the lock has ended.
func (l *Lock) Remaining() time.Duration { return l.lease.left() }

// Renewed returns a channel that receives a value after each renewal, for a caller
// that passes Remaining on to a watchdog. Unread values are merged into one.
func (l *Lock) Renewed() <-chan struct{} { return l.renewed }

// Keep renews the lease once, so that it expires no earlier than one lease
// duration from now. It returns ErrLost if the lock has ended. Other errors are
// those of Release; after them the lock stays valid until Lost is closed.
func (l *Lock) Keep(ctx context.Context) error {
	left := l.Remaining()
	if left == 0 {
		return ErrLost
	}
	inTime, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	got, err := l.pool.ask(inTime, request{op: proto.OpKeep, keys: l.keys, id: l.token, lease: l.lease.duration})
	if err != nil {
		l.lease.renewalFailed(err)
	}
	switch {
	case err != nil && (ctx.Err() != nil || inTime.Err() == nil):
		return err
	case err != nil:
		l.lease.end(expired)
		return ErrLost
	case got.op == proto.ReplyNotHeld:
		l.lease.end(forgotten)
		return ErrLost
	case !l.lease.extend(got.since):
		return ErrLost
	}
	select {
	case l.renewed <- struct{}{}:
	default:
	}
	return nil
}

// Release releases the lock, which passes to the first waiter. Lost is closed
// before the request is sent, whatever its outcome. The errors are those of
// Client.Release; ErrNotHeld means that the lock had already ended.
//
// If an answer is lost and the retry finds the lock gone, Release succeeds,
// provided that it was called before the lease ran out.
func (l *Lock) Release(ctx context.Context) error {
	inTime := l.lease.end(givenUp)
	err := l.pool.release(ctx, l.keys, l.token)
	if inTime && errors.Is(err, ErrNotHeld) {
		if errors.Is(err, ErrUnknownOutcome) {
			return nil
		}
		l.lease.releaseRefused()
	}
	return err
}
