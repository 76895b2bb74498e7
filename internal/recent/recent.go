// Package recent sums up how long an operation has taken lately, such as a sync or a round trip.
//
// A histogram since the start would hide a disk that became slow a minute ago, and the last few
// operations would make much of one pause. So operations are counted by the second in which they
// end, and a figure must hold in several seconds to be reported.
package recent

import (
	"slices"
	"sync"
	"time"
)

const (
	// windowSeconds is for how long an operation is remembered.
	windowSeconds = 30
	// witnessSeconds is in how many different seconds a figure must have been reached.
	witnessSeconds = 3
	// typicalSeconds is how many of the latest seconds with an operation make up Summary.Typical.
	typicalSeconds = 2*witnessSeconds - 1
)

// Durations is safe for concurrent use. The zero value is empty. All times that it is given must
// come from one monotonic clock, and not be negative.
type Durations struct {
	mu      sync.Mutex
	seconds [windowSeconds]second // by number, modulo the length
}

// second is the operations that ended in one second of the clock.
type second struct {
	number, count int64
	sum, longest  time.Duration
}

// Summary is zero until there have been operations in three different seconds.
type Summary struct {
	// Typical is the mean that was reached in three of the last five seconds that had an operation.
	Typical time.Duration
	// Peak is what some operation has taken in three of the last thirty seconds.
	Peak time.Duration
}

// Add notes an operation that has ended at now.
func (d *Durations) Add(now, took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	number := int64(now / time.Second)
	s := &d.seconds[number%windowSeconds]
	if s.number != number {
		*s = second{number: number}
	}
	s.count, s.sum, s.longest = s.count+1, s.sum+took, max(s.longest, took)
}

// Summary sums up the operations before now.
func (d *Durations) Summary(now time.Duration) Summary {
	d.mu.Lock()
	defer d.mu.Unlock()
	// These are filled newest first. With a constant capacity they stay on the stack.
	means, longest := make([]time.Duration, 0, windowSeconds), make([]time.Duration, 0, windowSeconds)
	latest := int64(now / time.Second)
	for number := latest; number > latest-windowSeconds && number >= 0; number-- {
		if s := &d.seconds[number%windowSeconds]; s.number == number && s.count > 0 {
			means, longest = append(means, s.sum/time.Duration(s.count)), append(longest, s.longest)
		}
	}
	if len(means) < witnessSeconds {
		return Summary{}
	}
	return Summary{Typical: witnessed(means[:min(len(means), typicalSeconds)]), Peak: witnessed(longest)}
}

// witnessed returns the highest value that witnessSeconds of the values reach. It sorts them.
func witnessed(values []time.Duration) time.Duration {
	slices.Sort(values)
	return values[len(values)-witnessSeconds]
}
