package sim

import (
	"slices"

	"ticketing/test/model/history"
)

// alwaysForgotten has what the checks of the clients need to know about the latest return to an earlier state. It also
// checks that the wait which follows costs no lock that this state has.
type alwaysForgotten struct {
	returnedAt Time
	lastToken  uint64          // the highest that any log had by then
	reliedOn   map[uint64]bool // the tokens of the locks that were valid then
	locks      []*heldLock     // those of them that the state lacks
}

// saved is called when the last of the states has been taken.
func (a *alwaysForgotten) saved(sim *Simulation) {
	for _, l := range sim.longHolders {
		// A new leader may take log time from a heartbeat that has lain in its socket, and add two election timeouts.
		l.savedFor = l.inLogUntil - min(l.inLogUntil, sim.now+2*sim.params.ElectionTimeout)
	}
}

// returned is called when the states of e have been put back.
func (a *alwaysForgotten) returned(e *excursion) {
	sim := e.sim
	*a = alwaysForgotten{
		returnedAt: sim.now, lastToken: sim.checks.tokens.last, reliedOn: map[uint64]bool{},
		locks: sim.checks.holders.grantedSince(sim, e.savedAt),
	}
	for _, l := range sim.checks.holders.grantedSince(sim, 0) {
		a.reliedOn[l.token] = true
	}
	sim.checks.stats.ForgottenLocks += len(a.locks)

	// The log time of a leader that was paused has gone on, and uneven states may lack any entry.
	isExact := !e.uneven && !slices.ContainsFunc(e.absent, func(a *awayMember) bool { return a.hasLed })
	for _, l := range sim.longHolders {
		if l.inLogUntil = 0; isExact && l.savedFor > 0 {
			l.inLogUntil = sim.now + l.savedFor
		}
		l.savedFor = 0
	}
}

// isRevived reports whether l had ended, and a renewal has found it in the old state. No server can tell that from a lock
// that was held all along.
func (a *alwaysForgotten) isRevived(l *heldLock) bool {
	grantedSince := l.op.Kind == history.Acquire && Time(l.op.Return) >= a.returnedAt
	return l.token <= a.lastToken && !grantedSince && !a.reliedOn[l.token]
}

// confirmed takes the grant or a renewal of a long holder.
func (a *alwaysForgotten) confirmed(l *longHolder, o *op) {
	if Time(o.Call) < a.returnedAt {
		return
	}
	if l.inLogUntil != 0 && Time(l.lock.op.Call) < a.returnedAt {
		l.c.sim.checks.stats.RenewedAfterReturn++
	}
	l.inLogUntil = l.c.safeUntil(o)
}

// refused takes a renewal of a long holder that has failed.
func (a *alwaysForgotten) refused(l *longHolder, o *op) {
	mayBeReleased := !l.lock.hasHolderID() && l.lock.op.session.mayHaveReleased
	if sim := l.c.sim; sim.now < l.inLogUntil && Time(o.Call) >= a.returnedAt && !mayBeReleased && !l.lock.predatesRecovery(sim) {
		checkHolders.failf("%v has failed, although the state that %v serves from has the lock until %.3f s", o, o.session.host, l.inLogUntil.Seconds())
	}
}

// timedOut counts the acquires that only the wait has kept from a forgotten lock.
func (a *alwaysForgotten) timedOut(sim *Simulation, o *op) {
	protects := func(l *heldLock) bool {
		return l.valid(sim) && l.limit() <= 1 && l.limit() != history.Shared && intersect(l.keys, o.Keys())
	}
	if Time(o.Call) >= a.returnedAt && slices.ContainsFunc(a.locks, protects) {
		sim.checks.stats.ForgottenLocksProtected++
	}
}
