package history

import (
	"fmt"
	"math"
	"sort"
	"time"
)

// Rules describe the server's settings, and when it was free of faults.
type Rules struct {
	// Drift is how far the rate of a server's clock may be from that of the
	// history's clock, as a fraction.
	Drift float64
	// TakeOverExpired: the server was standalone, where an expired key is taken over
	// by the next acquire, past the queue.
	TakeOverExpired bool
	// Busy: there were caps that could be reached.
	Busy bool
	// WaitZeroBlocks: a wait of 0 may have meant without limit.
	WaitZeroBlocks bool
	// ReleaseOnDisconnect: a key may have ended with its connection.
	ReleaseOnDisconnect bool
	// Calm are the intervals without faults or their aftermath, sorted and disjoint. Within one,
	// nothing may take more than Slack longer than it has to.
	Calm  []Interval
	Slack time.Duration
	// Waiting are the waiting periods, in which even a free key is not granted. Each includes the time until its end was decided.
	Waiting []Interval
	// Search bounds the search for an explanation, for each key; 0: no bound.
	Search time.Duration
}

// Interval is a time from one instant to another, nanoseconds, both included.
type Interval struct{ From, Until int64 }

// Never is a time after every other: as Interval.Until, the span has no end.
const Never = math.MaxInt64

// mustBeInOrder panics unless Calm is as it must be.
func (r *Rules) mustBeInOrder() {
	for i, s := range r.Calm {
		if s.From > s.Until || i > 0 && r.Calm[i-1].Until >= s.From {
			panic(fmt.Sprintf("BUG: calm times out of order: %v", r.Calm))
		}
	}
}

// least is the shortest time that a span of log time can have taken.
func (r *Rules) least(span int64) int64 {
	return int64(float64(span) / (1 + r.Drift))
}

// most is the longest that it can have taken while all was calm.
func (r *Rules) most(span int64) int64 {
	return int64(float64(span)/(1-r.Drift)) + int64(r.Slack)
}

// by is when something that began at begin and takes span is surely over:
// in the first calm time that, from begin on, is long enough for it. It is
// Never if there is none.
func (r *Rules) by(begin int64, span int64) int64 {
	if begin == Never {
		return Never
	}
	most := r.most(span)
	for _, s := range r.Calm[r.next(begin):] {
		if end := max(begin, s.From) + most; end <= s.Until {
			return end
		}
	}
	return Never
}

// next returns the first calm time that is not over at t.
func (r *Rules) next(t int64) int {
	return sort.Search(len(r.Calm), func(i int) bool { return r.Calm[i].Until >= t })
}

// calmFor reports whether one calm time lasted from one instant to another.
func (r *Rules) calmFor(from, until int64) bool {
	i := r.next(from)
	return i < len(r.Calm) && r.Calm[i].From <= from && until <= r.Calm[i].Until
}

// waitingDuring returns the end of a waiting period that has an instant of s, if there is one.
func (r *Rules) waitingDuring(s Interval) (until int64, found bool) {
	for _, w := range r.Waiting {
		if w.From <= s.Until && s.From <= w.Until {
			return w.Until, true
		}
	}
	return 0, false
}

// mayRefuseEntry reports whether o may have been refused at once, as a holder is that enters again in a waiting period.
func (r *Rules) mayRefuseEntry(o *Op) bool {
	_, waiting := r.waitingDuring(Interval{o.Call, o.Return})
	return waiting && o.Holder != ""
}

// mayBlock reports whether o may wait without limit.
func (r *Rules) mayBlock(o *Op) bool {
	return o.Kind == Acquire && o.Request == 0 && o.wait() == 0 && r.WaitZeroBlocks
}

// settled is when an unanswered o can no longer take effect: its wait, counted in calm from
// when its client gave up.
func (r *Rules) settled(o *Op) int64 {
	if r.mayBlock(o) {
		return Never
	}
	return r.by(o.Return, o.wait())
}

// decided is when o has taken effect or left its queues, at the latest.
func (r *Rules) decided(o *Op) int64 {
	if o.known() {
		return o.Return
	}
	return r.settled(o)
}

// sweepEvery is how often a standalone server frees expired keys without waiters.
const sweepEvery = 5 * second

// unnoticed is until when a lease that expired at over may still be released.
func (r *Rules) unnoticed(over int64) int64 {
	if r.TakeOverExpired {
		return r.by(over, sweepEvery)
	}
	return over
}
