package loop

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/consensus"
)

const (
	// A suspend shorter than clockSkewMax, or hidden by an equal step of the wall clock, is
	// noticed only after calibrationInterval.
	clockSkewMax        = 100 * time.Microsecond
	calibrationInterval = 100 * time.Millisecond
)

var (
	processStart = time.Now()
	systemClock  = bootClock{quick: readGoClocks, exact: readBootTime}
)

// BootClock reads a monotonic clock that runs on while the machine is suspended, so
// that a leader does not wake up believing in its lease. Any goroutine may call it.
func BootClock() consensus.MonotonicTime { return systemClock.now() }

// after returns the reading d later than t.
func after(t consensus.MonotonicTime, d time.Duration) consensus.MonotonicTime {
	return t + consensus.MonotonicTime(d)
}

// bootClock follows CLOCK_BOOTTIME without the system call that Go needs to read it.
// That clock is the monotonic one plus an offset, which changes only with a suspend. A
// suspend also moves the wall clock against the monotonic one, and both are cheap to read.
type bootClock struct {
	quick func() (mono, wall time.Duration)
	exact func() time.Duration
	last  atomic.Pointer[calibration]
	mu    sync.Mutex // for calibrating
}

type calibration struct {
	at           time.Duration // by the monotonic clock
	skew, offset time.Duration // of the wall clock and of CLOCK_BOOTTIME against it
}

func (b *bootClock) now() consensus.MonotonicTime {
	mono, wall := b.quick()
	c := b.last.Load()
	if c == nil || (wall-mono-c.skew).Abs() > clockSkewMax || mono-c.at > calibrationInterval {
		c = b.calibrate(mono, wall)
	}
	return consensus.MonotonicTime(mono + c.offset)
}

// calibrate keeps the highest offset ever measured. A delay between the two readings
// can only lower one, so the clock neither goes back nor runs ahead.
func (b *bootClock) calibrate(mono, wall time.Duration) *calibration {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := &calibration{at: mono, skew: wall - mono}
	if last := b.last.Load(); last != nil {
		c.offset = last.offset
	}
	for range 3 { // in case the thread is preempted
		boot := b.exact()
		later, _ := b.quick()
		c.offset = max(c.offset, boot-later)
	}
	b.last.Store(c)
	return c
}

func readGoClocks() (mono, wall time.Duration) {
	t := time.Now()
	return t.Sub(processStart), time.Duration(t.UnixNano())
}

func readBootTime() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(bootClockID, &ts); err != nil {
		panic(fmt.Sprintf("BUG: read the clock that counts suspends: %v", err))
	}
	return time.Duration(ts.Nano())
}
