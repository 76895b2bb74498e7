package sim

import (
	"slices"

	"ticketing/lock"
	"ticketing/lock/lockmodel"
	"ticketing/test/model/history"
)

// alwaysHolders checks the locks that clients rely on: by their own clocks, counted from
// when they sent the request. These locks respect each other's limits and places, and the
// log still has them. All locks with one holder ID are one holder.
//
// A client that has released a valid lock with a delay relies on it until the delay is over.
type alwaysHolders struct {
	locks    []*heldLock
	released map[jobAtKey]uint64 // the highest token that anybody has tried to release
}

// jobAtKey is a holder ID, and the first key of its grants.
type jobAtKey struct {
	holder lock.HolderID
	key    string
}

// releasing is called before the token of a receipt is released. That ends the lock for all who have
// this token or an earlier one of the same holder ID, and for nobody who enters again later.
func (a *alwaysHolders) releasing(receipt *op) {
	job := jobAtKey{receipt.holderID(), receipt.Got[0]}
	a.released[job] = max(a.released[job], receipt.Token)
}

func (a *alwaysHolders) mayBeReleased(l *heldLock) bool {
	return l.token <= a.released[jobAtKey{l.holder, l.keys[0]}]
}

// held is called when a client receives a grant or a renewal.
func (a *alwaysHolders) held(sim *Simulation, l *heldLock) {
	a.locks = slices.DeleteFunc(a.locks, func(other *heldLock) bool { return other == l || !other.valid(sim) })
	if !l.valid(sim) {
		return
	}
	if sim.checks.forgotten.isRevived(l) {
		sim.checks.stats.RevivedLocks++
		return
	}
	for _, key := range l.keys {
		a.checkRoom(sim, l, key)
	}
	a.checkLog(sim, l)
	a.locks = append(a.locks, l)
}

// grantedSince returns the valid locks whose acquire was sent at that time or later. With 0 it returns all.
func (a *alwaysHolders) grantedSince(sim *Simulation, since Time) (locks []*heldLock) {
	for _, l := range a.locks {
		if l.valid(sim) && (since == 0 || l.op.Kind == history.Acquire && Time(l.op.Call) >= since) {
			locks = append(locks, l)
		}
	}
	return locks
}

// checkRoom uses nothing but what clients have seen.
func (a *alwaysHolders) checkRoom(sim *Simulation, l *heldLock, key string) {
	holders, strictest := 1, l
	var counted []lock.HolderID
	for _, other := range a.locks {
		if !slices.Contains(other.keys, key) {
			continue
		}
		if l.hasHolderID() && other.holder == l.holder {
			checkSameGrant(l, other)
			continue
		}
		if strictest.limit() == history.Shared || other.limit() != history.Shared && other.limit() < strictest.limit() {
			strictest = other
		}
		if !other.hasHolderID() {
			holders++
		} else if !slices.Contains(counted, other.holder) {
			holders++
			counted = append(counted, other.holder)
		}
		if strictest.limit() != history.Shared && holders > strictest.limit() {
			checkLimits.failf("with %v, %d clients hold %v, among them %v; that exceeds the limit of #%d",
				l.op, holders, keyList{key}, other.op, strictest.op.number)
		}
		if p, q := l.op.Place, other.op.Place; p != nil && q != nil && *p == *q {
			checkLimits.failf("%v and %v both hold place %d", l.op, other.op, *p)
		}
	}
	if holders > 1 {
		sim.checks.stats.Shared++
		if holders == strictest.limit() {
			sim.checks.stats.AtLimit++
		}
	}
}

// checkSameGrant takes two locks that one holder ID has at a key at the same time.
func checkSameGrant(l, other *heldLock) {
	p, q := l.op.Place, other.op.Place
	if !slices.Equal(l.keys, other.keys) || p != nil && q != nil && *p != *q {
		checkLimits.failf("%v and %v are one holder, but have different keys or places", l.op, other.op)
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

// predatesRecovery reports whether a lost cluster has granted l. Its client may rely on it, but the log no longer has it.
func (l *heldLock) predatesRecovery(sim *Simulation) bool {
	return l.op.session.host.first.Generation < sim.generation()
}

func (a *alwaysHolders) checkLog(sim *Simulation, l *heldLock) {
	if l.predatesRecovery(sim) || sim.forked {
		return
	}
	model := sim.checks.replay.model
	succeeds := func(g lockmodel.Grant) bool { return g.Holder == l.holder && g.Token > l.token }
	for _, key := range l.keys {
		if !model.Holds(key, l.token) && !(l.hasHolderID() && slices.ContainsFunc(model.Holders(key), succeeds)) {
			checkHolders.failf("c%d may rely on %v with %v until %.3f s, but has lost it in the log",
				l.op.Client, keyList{key}, token(l.token), l.until.Seconds())
		}
	}
}
