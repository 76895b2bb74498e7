package hold

import (
	"context"
	"fmt"
	"sync"
	"time"

	"ticketing/internal/sleep"
)

const (
	// renewalPatience is how long renewals may fail before ticket run says so. An election should cause no mail from cron.
	renewalPatience = 5 * time.Second
	// renewalCheckEvery is how often it looks at them.
	renewalCheckEvery = time.Second
)

// renewingLock is the part of client.Lock that watchRenewals looks at.
type renewingLock interface {
	Remaining() time.Duration
	RenewalErr() error
}

// watchRenewals calls warn once if the renewals of lock fail for renewalPatience, but not after stop has returned.
func watchRenewals(lock renewingLock, warn func(text string)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		if err := awaitFailingRenewals(ctx, lock); err != nil {
			warn(fmt.Sprintf("renewals have failed for %v, and %v of the lease is left: %v",
				renewalPatience, lock.Remaining().Round(time.Second), err))
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// awaitFailingRenewals returns why the renewals fail, or nil if ctx or the lock ends first.
func awaitFailingRenewals(ctx context.Context, lock renewingLock) error {
	var failingFor, leftBefore time.Duration
	for wasFailing := false; sleep.For(ctx, renewalCheckEvery); {
		err := lock.RenewalErr()
		left := lock.Remaining()
		if left == 0 {
			return nil
		}
		// RenewalErr also reports a renewal that is merely under way, and each look may find another.
		// But a lease that was renewed since the last look has not shrunk by the time in between.
		wasRenewed := leftBefore-left < renewalCheckEvery*9/10
		if err != nil && wasFailing && !wasRenewed {
			failingFor += renewalCheckEvery
		} else {
			failingFor = 0
		}
		if failingFor >= renewalPatience {
			return err
		}
		wasFailing = err != nil
		leftBefore = left
	}
	return nil
}
