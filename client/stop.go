package client

import (
	"context"
	"fmt"
	"time"
)

// Unless its caller has given WithStopBefore, a lock that is renewed has a sixth of its lease to stop in, and at most this.
const defaultStopBeforeMax = 10 * time.Second

// earlyStop is the state of WithStopBefore. Under the default, a lock gets one only when its user is told to stop.
// The lock's mu guards it.
type earlyStop struct {
	before   time.Duration
	stopping chan struct{} // closed when cause is set or the lock ends; nil under the default, which closes lost instead
	cause    error         // nil until the work is told to stop
}

// checkStopBefore applies the limits of `ticket run --stop-before`. A renewal is due after a sixth of
// the lease at the earliest, so with half of it, there is a third for the answer.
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
	if l.stopsByDefault || l.stop == nil {
		return l.Lost()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.noteAware()
	return l.stop.stopping
}

// timeToStop is how long before its deadline the work is told to stop. The caller holds mu.
func (l *grant) timeToStop() time.Duration {
	switch {
	case l.stopsByDefault && (l.autoRenew || len(l.holders) > 0):
		return min(l.latest.lease/6, defaultStopBeforeMax)
	case l.stop != nil:
		return l.stop.before
	}
	return 0
}

// stopBefore is timeToStop until the work has been told, and then 0. The caller holds mu.
func (l *grant) stopBefore() time.Duration {
	if l.stopCause() != nil {
		return 0
	}
	return l.timeToStop()
}

// stopCause is nil until the work has been told to stop. The caller holds mu.
func (l *grant) stopCause() error {
	if l.stop == nil {
		return nil
	}
	return l.stop.cause
}

// passesForLost reports whether Err and Lost have said stop, although the lock was still valid. Its user
// may then never release it, so that further renewals would keep the key for nobody. The caller holds mu.
func (l *grant) passesForLost() bool { return l.stopsByDefault && l.stop != nil }

// advanceStop tells the work to stop if it is time. It returns when to call it again. The caller
// holds mu, and has found the lock valid at now.
func (l *grant) advanceStop(now time.Duration) (next time.Duration) {
	if stopAt := l.until - l.stopBefore(); now < stopAt {
		return stopAt
	}
	// If nobody listens, a renewal may yet come before anybody asks, and the work need never know.
	if l.stop != nil || l.lost != nil || len(l.holders) > 0 {
		l.tellToStop()
	}
	return l.until
}

// askWhetherToStop is watch for Err and Lost, which also tell their caller of the default time to stop.
// It reports whether they must say stop. The caller holds mu.
func (l *grant) askWhetherToStop() bool {
	left := l.watch()
	if left > 0 && l.stopsByDefault && left <= l.stopBefore() {
		l.tellToStop()
	}
	mustStop := left == 0 || l.passesForLost()
	if mustStop {
		l.noteAware()
	}
	return mustStop
}

// tellToStop is called with mu held, at most once.
func (l *grant) tellToStop() {
	cause := fmt.Errorf("%w: the lease was about to run out before it was renewed", ErrLost)
	if failure := l.renewalErr(); failure != nil {
		cause = fmt.Errorf("%w: the lease was about to run out while renewal failed: %w", ErrLost, failure)
	}
	if l.stopsByDefault {
		l.stop = &earlyStop{cause: cause}
		if l.lost != nil {
			close(l.lost)
		}
	} else {
		l.stop.cause = cause
		close(l.stop.stopping)
	}
	l.interruptHolders(cause)
}

// endStop is called with mu held, when the lock ends.
func (l *grant) endStop() {
	if l.stop != nil && l.stop.cause == nil {
		close(l.stop.stopping)
	}
}

// outageAfterStop returns why renewals fail, if they still do since the default time to stop.
func (l *grant) outageAfterStop() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.passesForLost() || l.ending != givenUp {
		return nil
	}
	return l.explainFailure()
}

// hasStopped reports whether it was this lock's early stop that ended ctx, the context of its work.
func (l *grant) hasStopped(ctx context.Context) bool {
	cause := context.Cause(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	return cause != nil && cause == l.stopCause()
}
