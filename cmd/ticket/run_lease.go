package main

import (
	"context"
	"errors"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/guard"
)

// leased is the part of client.Lock that renewal needs.
type leased interface {
	Keep(context.Context) error
	Remaining() time.Duration
}

// deadlineOf reads the clock first, so that a delay makes the result early, not late.
func deadlineOf(lock leased) time.Duration { return guard.Now() + lock.Remaining() }

// keepRenewing renews the lease whenever a third of it has passed, until ctx ends or
// the lock is lost. Unlike Lock.Hold it reports the latest deadline, and retries
// often enough to use all the time before the command has to be stopped.
func keepRenewing(ctx context.Context, lock leased, lease time.Duration) <-chan time.Duration {
	renewed := make(chan time.Duration, 1)
	untilDue := func() time.Duration { return lock.Remaining() - lease*2/3 }
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			// At most a second, because timers stop while the machine is suspended.
			case <-time.After(min(max(untilDue(), lease/100), time.Second)):
			}
			if untilDue() > 0 {
				continue
			}
			if err := lock.Keep(ctx); err == nil {
				replaceUnread(renewed, deadlineOf(lock))
			} else if errors.Is(err, client.ErrLost) {
				return
			}
		}
	}()
	return renewed
}

func replaceUnread(c chan time.Duration, value time.Duration) {
	select {
	case <-c:
	default:
	}
	c <- value
}
