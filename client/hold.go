package client

import (
	"context"
	"errors"
	"slices"
)

// Hold calls work, and renews the lease three times per lease duration until work
// returns, panics or exits its goroutine. The context passed to work is cancelled when
// ctx is done, the lock ends (with the cause ErrLost) or the Client is closed (ErrClosed).
// Renewal goes on after ctx is done, so work may take its time to wind down.
//
// If the lock has already ended, Hold does not call work. Then, and if the lock was lost
// before work returned, the error matches ErrLost, names the cause, and is joined with
// work's own error. A lost lock does not mean that work had no effect. Otherwise Hold
// returns work's result. If work fails after Close, that also matches ErrClosed.
//
// Hold does not release the lock: call Release, or let the lease expire. A Release that
// ends a valid lock while work runs is not a loss, but it cancels work's context.
// Client.Do acquires, holds and releases in one call.
//
// A lock with AutoRenew is still renewed after Hold has returned. For a lock with WithStopBefore,
// see there; Hold returns ErrArgument if that time is more than half the lease.
func (l *Lock) Hold(ctx context.Context, work func(context.Context) error) error {
	if l.stop != nil {
		if err := checkStopBefore(l.stop.before, l.lease, true); err != nil {
			return err
		}
	}
	return joinLoss(l.hold(ctx, work))
}

// holder is a running call of hold.
type holder struct{ cancel context.CancelCauseFunc }

// hold keeps the loss of this lock apart from work's result, which may be the loss of
// another one.
func (l *grant) hold(ctx context.Context, work func(context.Context) error) (loss, result error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	h := &holder{cancel}
	defer l.removeHolder(h)
	if tooLate := l.addHolder(h); tooLate != nil {
		return tooLate, nil
	}
	if context.Cause(ctx) == ErrClosed {
		return nil, ErrClosed
	}
	result = work(ctx)
	if result != nil && context.Cause(ctx) == ErrClosed && !errors.Is(result, ErrClosed) {
		result = errors.Join(ErrClosed, result)
	}
	if l.isLost() {
		loss = l.whyEnded()
	} else if result != nil && l.hasStopped(ctx) {
		loss = context.Cause(ctx)
	}
	return loss, result
}

// addHolder starts the renewals, and returns why it is too late to start work, or nil.
func (l *grant) addHolder(h *holder) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders, l.watched = append(l.holders, h), true
	switch {
	case l.advance() == 0:
		return l.whyEndedLocked()
	case l.stop != nil:
		return l.stop.cause
	}
	return nil
}

// removeHolder stops the renewals, unless another call of hold or AutoRenew still wants them.
func (l *grant) removeHolder(h *holder) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders = slices.DeleteFunc(l.holders, func(other *holder) bool { return other == h })
}

// joinLoss leaves an error as it is if there is only one.
func joinLoss(loss, result error) error {
	switch {
	case loss == nil:
		return result
	case result == nil, result == ErrLost, result == loss: // work has passed on its context's cause
		return loss
	}
	return errors.Join(loss, result)
}
