package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// ending is how a lock has ended.
type ending int

const (
	notEnded  ending = iota
	expired          // its deadline has passed
	forgotten        // a server has answered "not held"
	givenUp          // its holder gave it up while it was valid
)

// leaseTracker knows until when a lock is guaranteed to be held.
type leaseTracker struct {
	now      func() time.Duration
	duration time.Duration
	lost     chan struct{} // closed exactly when ending leaves notEnded

	mu      sync.Mutex
	until   time.Duration // by the client's clock; never decreases
	timer   *time.Timer   // calls check
	ending  ending        // never goes back to notEnded
	failure error         // of the latest renewal; nil if that succeeded
}

// trackLease tracks a lease that began at since or later.
func trackLease(now func() time.Duration, duration, since time.Duration) *leaseTracker {
	t := &leaseTracker{now: now, duration: duration, lost: make(chan struct{}), until: since + guaranteedPart(duration)}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(min(t.until-now(), suspendCheck), t.check)
	return t
}

// guaranteedPart is the part of a lease that clock drift cannot take away.
func guaranteedPart(lease time.Duration) time.Duration {
	return lease - (lease*2*DriftPPM+1e6+DriftPPM-1)/(1e6+DriftPPM)
}

// left is 0 once the lease has ended.
func (t *leaseTracker) left() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leftLocked()
}

// leftLocked ends a lease whose deadline has passed, so that a late answer cannot revive
// a lock that somebody has seen ended.
func (t *leaseTracker) leftLocked() time.Duration {
	if t.ending != notEnded {
		return 0
	}
	if left := t.until - t.now(); left > 0 {
		return left
	}
	t.endLocked(expired)
	return 0
}

// extend records a renewal at since or later. It reports false if the lease has
// ended anyway: the machine may have been suspended meanwhile.
func (t *leaseTracker) extend(since time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.until, t.failure = max(t.until, since+guaranteedPart(t.duration)), nil
	return t.leftLocked() > 0
}

// untilRenewal is the time until a third of the lease has passed.
func (t *leaseTracker) untilRenewal() time.Duration {
	return t.left() - guaranteedPart(t.duration) + t.duration/3
}

// renewalRetry is the longest pause between attempts to renew a lease.
func renewalRetry(lease time.Duration) time.Duration {
	return min(max(lease/100, backoffMin/2), backoffMax)
}

// check ends a lease that has run out. It wakes up at least every suspendCheck, because Go's
// timers stand still while the machine is suspended, and the lease does not.
func (t *leaseTracker) check() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if left := t.leftLocked(); left > 0 {
		t.timer.Reset(min(left, suspendCheck))
	}
}

// end reports whether the lease was valid until now. If not, its first ending stands.
func (t *leaseTracker) end(how ending) (wasValid bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	wasValid = t.leftLocked() > 0
	if wasValid {
		t.endLocked(how)
	}
	return wasValid
}

func (t *leaseTracker) endLocked(how ending) {
	t.ending = how
	t.timer.Stop()
	close(t.lost)
}

// releaseRefused records that the lock was already gone when its holder released it.
func (t *leaseTracker) releaseRefused() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ending = forgotten
}

// renewalFailed keeps err for whyEnded. A context's error is not wrapped, because that
// context is not the one of the caller who will get the error.
func (t *leaseTracker) renewalFailed(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded):
		t.failure = err
	case errors.Is(err, ErrUnavailable):
		t.failure = errors.New(err.Error())
	case t.failure == nil: // an earlier error says more
		t.failure = ErrUnavailable
	}
}

// isLost reports whether the lease has ended against its holder's will.
func (t *leaseTracker) isLost() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leftLocked() == 0 && t.ending != givenUp
}

// isForgotten reports whether a server has said that the lock is gone.
func (t *leaseTracker) isForgotten() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ending == forgotten
}

// whyEnded returns ErrLost with the cause. The lease must have ended.
func (t *leaseTracker) whyEnded() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ending == givenUp:
		return fmt.Errorf("%w: it has been released", ErrLost)
	case t.ending == forgotten:
		return fmt.Errorf("%w: the server no longer knows it (%w)", ErrLost, ErrNotHeld)
	case t.failure != nil:
		return fmt.Errorf("%w: the lease ran out while renewal failed: %w", ErrLost, t.failure)
	}
	return fmt.Errorf("%w: the lease ran out before it was renewed", ErrLost)
}
