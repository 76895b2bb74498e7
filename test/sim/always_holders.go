package sim

import (
	"slices"

	"ticketing/test/history"
)

// alwaysHolders checks the locks that clients rely on: by their own clocks, counted from
// when they sent the request. These locks respect each other's limits and places, and the
// log still has them.
type alwaysHolders struct{ locks []*heldLock }

// held is called when a client receives a grant or a renewal.
func (a *alwaysHolders) held(sim *Simulation, l *heldLock) {
	a.locks = slices.DeleteFunc(a.locks, func(other *heldLock) bool { return other == l || !other.valid(sim) })
	if !l.valid(sim) {
		return
	}
	for _, key := range l.keys {
		a.checkRoom(sim, l, key)
	}
	a.checkLog(sim, l)
	a.locks = append(a.locks, l)
}

// checkRoom uses nothing but what clients have seen.
func (a *alwaysHolders) checkRoom(sim *Simulation, l *heldLock, key string) {
	holders, strictest := 1, l.op
	for _, other := range a.locks {
		if !slices.Contains(other.keys, key) {
			continue
		}
		if strictest.Limit == history.Shared || other.op.Limit != history.Shared && other.op.Limit < strictest.Limit {
			strictest = other.op
		}
		holders++
		if strictest.Limit != history.Shared && holders > strictest.Limit {
			checkLimits.failf("with %v, %d clients hold %v, among them %v; that exceeds the limit of #%d",
				l.op, holders, keyList{key}, other.op, strictest.number)
		}
		if p, q := l.op.Place, other.op.Place; p != nil && q != nil && *p == *q {
			checkLimits.failf("%v and %v both hold place %d", l.op, other.op, *p)
		}
	}
	if holders > 1 {
		sim.checks.stats.Shared++
		if holders == strictest.Limit {
			sim.checks.stats.AtLimit++
		}
	}
}

// applied is called after each new slot.
func (a *alwaysHolders) applied(sim *Simulation) {
	for _, l := range a.locks {
		if l.valid(sim) {
			a.checkLog(sim, l)
		}
	}
}

func (a *alwaysHolders) checkLog(sim *Simulation, l *heldLock) {
	if l.op.session.host.first.Generation < sim.generation() { // a recovery keeps no locks
		return
	}
	for _, key := range l.keys {
		if !sim.checks.replay.model.Holds(key, l.token) {
			checkHolders.failf("c%d may rely on %v with %v until %.3f s, but has lost it in the log",
				l.op.Client, keyList{key}, token(l.token), l.until.Seconds())
		}
	}
}
