package client

import (
	"sync/atomic"
	"time"
)

// clock reads bootTime, which goes on while the machine is suspended, as leases do. It avoids
// the system call that this costs.
//
// time.Now needs no system call, and reads two other clocks: the wall clock, which goes on
// during a suspend, and the monotonic clock, which stands still. While both have advanced by
// the same amount since the last system call, there was no suspend, and bootTime has advanced
// by that amount too. Otherwise the machine has slept or somebody has set the wall clock, and
// only bootTime can tell which.
type clock struct {
	bootTime func() time.Duration
	base     atomic.Pointer[reading] // nil before the first system call
}

// reading holds all three clocks at one moment, give or take clockTolerance.
type reading struct {
	at   time.Time
	boot time.Duration
}

// now has no meaningful zero. It can step back by up to clockTolerance after a system call.
func (c *clock) now() time.Duration {
	t := time.Now()
	return c.at(t, t.UnixNano())
}

// at is now with the monotonic clock of t, and the wall clock in nanoseconds.
func (c *clock) at(t time.Time, wall int64) time.Duration {
	if base := c.base.Load(); base != nil {
		elapsed := t.Sub(base.at)
		if (time.Duration(wall-base.at.UnixNano()) - elapsed).Abs() < clockTolerance {
			return base.boot + elapsed
		}
	}
	boot := c.bootTime()
	if time.Since(t) < clockTolerance { // otherwise this thread was interrupted between the clocks
		c.base.Store(&reading{t, boot})
	}
	return boot
}

// wallOffset is how far the wall clock was ahead of bootTime at the last system call, or 0 before
// the first. It changes when a machine that was restored from a snapshot corrects its wall clock.
func (c *clock) wallOffset() time.Duration {
	if base := c.base.Load(); base != nil {
		return time.Duration(base.at.UnixNano()) - base.boot
	}
	return 0
}
