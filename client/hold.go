package client

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Hold calls work, and renews the lease three times per lease duration until work
// returns, panics or exits its goroutine. The context passed to work is cancelled when
// ctx is done or the lock ends (with the cause ErrLost). Renewal goes on after ctx is
// done, so work may take its time to wind down.
//
// If the lock has already ended, Hold does not call work. Then, and if the lock was lost
// before work returned, the error matches ErrLost, names the cause, and is joined with
// work's own error. A lost lock does not mean that work had no effect. Otherwise Hold
// returns work's result.
//
// Hold does not release the lock: call Release, or let the lease expire. A Release that
// ends a valid lock while work runs is not a loss, but it cancels work's context, so
// give it another one.
func (l *Lock) Hold(ctx context.Context, work func(context.Context) error) error {
	return joinLoss(l.hold(ctx, work))
}

// hold keeps the loss of this lock apart from work's result, which may be the loss of
// another one.
func (l *Lock) hold(ctx context.Context, work func(context.Context) error) (loss, result error) {
	if l.Remaining() == 0 {
		return l.lease.whyEnded(), nil
	}
	lost, result := l.renewDuring(ctx, work)
	if lost { // the cause is read only now, when the last renewal has recorded its error
		loss = l.lease.whyEnded()
	}
	return loss, result
}

// renewDuring reports whether the lock was lost at the moment when work returned.
func (l *Lock) renewDuring(ctx context.Context, work func(context.Context) error) (lost bool, result error) {
	working, stopRenewing := context.WithCancel(context.WithoutCancel(ctx))
	ctx, cancel := context.WithCancelCause(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer stopRenewing()
	defer cancel(nil)
	background.Go(func() { l.keepRenewing(working) })
	background.Go(func() { // a goroutine of its own, because a renewal may be waiting for a server
		select {
		case <-l.Lost():
			cancel(ErrLost)
		case <-working.Done():
		}
	})
	result = work(ctx)
	return l.lease.isLost(), result
}

// keepRenewing returns when ctx is done or the lock has ended.
func (l *Lock) keepRenewing(ctx context.Context) {
	for pause := l.lease.untilRenewal(); ; {
		select {
		case <-ctx.Done():
			return
		case <-l.Lost():
			return
		case <-time.After(min(pause, suspendCheck)):
		}
		retryAt := time.Now().Add(renewalRetry(l.lease.duration))
		pause = l.lease.untilRenewal()
		if pause <= 0 && l.Keep(ctx) != nil {
			pause = time.Until(retryAt)
		}
	}
}

// joinLoss leaves an error as it is if there is only one.
func joinLoss(loss, result error) error {
	switch {
	case loss == nil:
		return result
	case result == nil, result == ErrLost: // work has passed on its context's cause
		return loss
	}
	return errors.Join(loss, result)
}
