package loop

import (
	"fmt"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/consensus"
)

// BootClock reads the monotonic clock that goes on while the machine is
// suspended: a lease that would outlast a night's sleep has ended by morning.
// Any goroutine may call it.
func BootClock() consensus.Mono {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		panic(fmt.Sprintf("BUG: read CLOCK_BOOTTIME: %v", err))
	}
	return consensus.Mono(ts.Nano())
}

// after returns the reading d later than t.
func after(t consensus.Mono, d time.Duration) consensus.Mono { return t + consensus.Mono(d) }

// BentClock is a clock for tests with real processes: it can run at another rate,
// or jump ahead. A server with one keeps no promise about leases but those that
// allow for such a clock. It never goes back. Any goroutine.
type BentClock struct {
	straight func() consensus.Mono

	mu    sync.Mutex
	rate  float64
	since consensus.Mono // by the straight clock, when it was bent last
	from  consensus.Mono // what it showed then
}

// NewBentClock returns a clock that shows what straight does, until it is bent.
func NewBentClock(straight func() consensus.Mono) *BentClock {
	now := straight()
	return &BentClock{straight: straight, rate: 1, since: now, from: now}
}

// Now reads it.
func (b *BentClock) Now() consensus.Mono {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.at(b.straight())
}

// Bend lets it run at another rate, from what it shows and jump more on. It panics
// unless rate is positive and jump is not negative.
func (b *BentClock) Bend(rate float64, jump int64) {
	if rate <= 0 || jump < 0 {
		panic("BUG: a clock that goes back")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.straight()
	b.from = b.at(now) + consensus.Mono(jump)
	b.since, b.rate = now, rate
}

// at is what it shows when the straight clock shows now. It holds mu.
func (b *BentClock) at(now consensus.Mono) consensus.Mono {
	return b.from + consensus.Mono(float64(now-b.since)*b.rate)
}
