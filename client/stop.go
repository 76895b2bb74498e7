package client

import (
	"context"
	"fmt"
	"time"
)

// earlyStop is the state of WithStopBefore.
type earlyStop struct {
	before   time.Duration
	stopping chan struct{} // closed when cause is set or the lock ends
	cause    error         // nil until the work is told to stop; the lock's mu guards it
}

// checkStopBefore applies the limits of `ticket run --stop-before`. A renewal is due after a third of
// the lease, so with half of it, there is a sixth for the answer.
func checkStopBefore(before, lease time.Duration, renewed bool) error {
	switch {
	case before < 0:
		return invalid("stop before %v is negative", before)
	case renewed && before > lease/2:
		return invalid("stop before %v is more than half of the lease %v, which leaves no time for renewals", before, lease)
	case before >= lease:
		return invalid("stop before %v is not shorter than the lease %v", before, lease)
	}
	return nil
}

// Stopping returns a channel that is closed when the time of WithStopBefore has come, or when the
// lock has ended. In the first case Err is still nil, and RenewalErr says why no renewal was
// confirmed. Without that option, it is the channel of Lost.
func (l *Lock) Stopping() <-chan struct{} {
	if l.stop == nil {
		return l.Lost()
	}
	return l.stop.stopping
}

// stopAt is when the work has to stop unless the lease is renewed. The caller holds mu.
func (l *grant) stopAt() time.Duration {
	if l.stop == nil || l.stop.cause != nil {
		return l.until
	}
	return l.until - l.stop.before
}

// advanceStop tells the work to stop if it is time. It returns when to call it again. The caller
// holds mu, and has found the lock valid at now.
func (l *grant) advanceStop(now time.Duration) (next time.Duration) {
	if now < l.stopAt() {
		return l.stopAt()
	}
	if failure := l.renewalErr(); failure != nil {
		l.stop.cause = fmt.Errorf("%w: the lease was about to run out while renewal failed: %w", ErrLost, failure)
	} else {
		l.stop.cause = fmt.Errorf("%w: the lease was about to run out before it was renewed", ErrLost)
	}
	close(l.stop.stopping)
	l.interruptHolders(l.stop.cause)
	return l.until
}

// endStop is called with mu held, when the lock ends.
func (l *grant) endStop() {
	if l.stop != nil && l.stop.cause == nil {
		close(l.stop.stopping)
	}
}

// hasStopped reports whether it was this lock's early stop that ended ctx, the context of its work.
func (l *grant) hasStopped(ctx context.Context) bool {
	if l.stop == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stop.cause != nil && l.stop.cause == context.Cause(ctx)
}
