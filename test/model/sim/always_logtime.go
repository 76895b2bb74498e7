package sim

import (
	"math"
	"time"

	"ticketing/consensus"
)

// alwaysLogTime checks that no lease can expire early. From an answered batch to any later
// effective entry, log time advances at most (1+ρ) times the real time between their stamps.
// That need not hold for unanswered batches (docs/internals/CONSENSUS.md, "Log time").
type alwaysLogTime struct {
	stampedAt map[stampKey]Time
	// ahead is log time - (1+ρ) × real time of each slot, by slot-1; of what
	// has no effect, far below any other.
	ahead []float64
	// least is the smallest of the answered batches.
	least float64
}

// stampKey names a value: its origin stamps a slot once.
type stampKey struct {
	origin consensus.Ballot
	slot   consensus.Slot
}

// slack covers the rounding of clocks.
const slack = 10 // nanoseconds

// stamped: a process has made or passed on e. The first time counts.
func (a *alwaysLogTime) stamped(now Time, e *consensus.Entry) {
	if a.stampedAt == nil {
		a.stampedAt = map[stampKey]Time{}
		a.least = math.Inf(1)
	}
	k := stampKey{e.Origin, e.Slot}
	if _, ok := a.stampedAt[k]; !ok {
		a.stampedAt[k] = now
	}
}

// applied: a process has applied e, and if it grants, it is a batch that this
// process answers as its leader.
func (a *alwaysLogTime) applied(sim *Simulation, e *consensus.Chosen, grants bool) {
	if int(e.Slot) == len(a.ahead)+1 {
		a.judge(sim, e)
	}
	if grants {
		a.answered(e.Slot)
	}
}

func (a *alwaysLogTime) answered(slot consensus.Slot) {
	v := a.ahead[slot-1]
	a.least = min(a.least, v)
	for i, later := range a.ahead[slot:] { // it may be answered late
		if later > v+slack {
			checkLogTime.failf("log time gained %v on real time between slots %d and %d, so a lease could expire early",
				time.Duration(later-v), slot, slot+consensus.Slot(1+i))
		}
	}
}

// judge checks a slot when it is first applied.
func (a *alwaysLogTime) judge(sim *Simulation, e *consensus.Chosen) {
	if !e.Effective {
		a.ahead = append(a.ahead, math.Inf(-1))
		return
	}
	v := float64(e.Now) - (1+sim.params.Drift)*float64(a.stampedAt[stampKey{e.Origin, e.Slot}])
	if v > a.least+slack {
		checkLogTime.failf("log time has gained %v on real time by slot %d, so a lease could expire early", time.Duration(v-a.least), e.Slot)
	}
	a.ahead = append(a.ahead, v)
}
