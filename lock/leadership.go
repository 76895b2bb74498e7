package lock

import "fmt"

const (
	noTerm    = 0 // of a waiter that was detached within a term, as by a disconnect
	firstTerm = 1
)

// Start applies a leader's first entry, stamped now. The old leader's connections are
// gone: their waiters are detached or removed, without outcomes, and their grants stay.
// s applies from then on. Start panics if now goes back or s has an unknown version.
func (t *Table) Start(now Time, s Settings) {
	if s.Version > Version {
		panic(fmt.Sprintf("BUG: lock: settings of version %d reached a table of version %d", s.Version, Version))
	}
	first := t.settings.Version == 0
	t.adopt(s)
	t.shelveHistory()
	t.removals = 0
	t.forestallRevival()
	if t.bounded() && (t.IsDated() || !t.hasWaits()) {
		t.history.calendar.leaderFrom = t.now + 1
	}
	t.advance(now)
	t.history.epoch = 0 // log time was paused while there was no leader
	if first {
		t.beginFirstPeriod(&s)
	}
	t.detachAll()
	t.unbindAll()
	t.profiles.forgetAll()
	if !t.extended() {
		t.term = firstTerm // snapshots before rules 3 have no term, and no waiter is left that needs it
	} else {
		t.graceEnd = t.after(GracePeriod)
	}
	t.checkNow()
}

// adopt makes a new leader's settings the table's. Neither the rules nor the tokens may go back.
func (t *Table) adopt(s Settings) {
	s.Version = max(s.Version, t.settings.Version) // an upgrade is never undone
	// A log of release 1.0.0 or 1.1.0 may have a seed of TokenMax. No token was issued above it, so
	// a standalone server can go on without it. A member keeps it, since all members must get the
	// same table from such a log, whichever release has applied it.
	switch {
	case t.grants.lastToken == 0 && s.TakeOverExpired && t.settings.TokenSeed == TokenMax:
	case t.grants.lastToken == 0:
		s.TokenSeed = max(s.TokenSeed, t.settings.TokenSeed) // only the first leader may have had one
	case s.raisesTokens() && s.TokenSeed != TokenMax:
		t.grants.lastToken = max(t.grants.lastToken, s.TokenSeed) // the store may be a restored copy
	}
	s.GrantAfter, s.MayWaive = 0, false // the table keeps the waiting period instead
	t.settings = s
}

// detachAll begins a new term. That alone detaches all waiters and empties all queues,
// however many there are; only the waiters that cannot be resumed cost time.
func (t *Table) detachAll() {
	t.dropUnresumable()
	before := t.Detached()
	t.term++
	t.waiters.queued, t.waiters.byConn = 0, newConnWaiters()
	t.waiters.away = newAbsences()
	t.keys.reserved, t.handOffs.paused, t.closing = 0, newKeySet(), nil
	t.keys.contended.Clear()
	t.grants.putBackAll()
	for id := t.waiters.transient.First; id != 0; id = t.waiters.transient.First {
		// The record of a waiter from before rules 3 can't say that it is detached, so it can't stay.
		if t.profiles.At(t.waiters.At(id).profile).origin != fromBaseRules && !t.mayRemoveWaiter(id) {
			break
		}
		t.recordWaiter(id, t.whyDismissed(id))
		t.removeWaiter(id)
	}
	t.observers.stats.PositionsKept += uint64(t.Detached() - before)
	t.trimDetached()
	t.grantWaiters() // no queue is left, so this only unmarks the keys of the keepers that have gone
}

// drain prepares for a leader that is about to close all its connections. It unbinds the grants
// and begins a grace period, or each disconnect would end grants and remove waiters.
func (t *Table) drain() {
	t.unbindAll()
	t.forestallRevival()
	t.graceEnd = t.after(GracePeriod)
}

func (t *Table) inGracePeriod() bool { return t.now < t.graceEnd }

func (t *Table) attached(w *waiter) bool { return w.term == t.term }

// anyLapsed reports whether there are detached waiters although the grace period has ended.
func (t *Table) anyLapsed() bool { return t.Detached() > 0 && !t.inGracePeriod() }

func (t *Table) oldestDetached() waiterID { return t.firstDetached(&t.waiters.all, t.waiters.allLinks) }

// giveUpOn removes a waiter that is overdue, or whose client has not come back in time.
func (t *Table) giveUpOn(id waiterID) {
	t.rememberWaiter(id)
	t.dismiss(id)
}

// dropLapsed removes as many lapsed waiters as one entry may.
func (t *Table) dropLapsed() {
	for work := 0; work < TimeoutsPerEntry && t.anyLapsed(); {
		id := t.oldestDetached()
		work += t.workOf(t.waiters.At(id).profile)
		t.giveUpOn(id)
	}
}

// forestallRevival removes the lapsed waiters before a new grace period would revive them. Those
// that this entry may not remove are revived, which only lets them keep their positions longer.
func (t *Table) forestallRevival() {
	for t.anyLapsed() && t.mayRemoveWaiter(t.oldestDetached()) {
		t.giveUpOn(t.oldestDetached())
	}
}

// anyUnresumable reports whether a leader's first entry has left detached waiters that no
// client can resume.
func (t *Table) anyUnresumable() bool {
	first := t.waiters.transient.First
	return first != 0 && !t.attached(t.waiters.At(first))
}

func (t *Table) dropUnresumable() {
	for t.anyUnresumable() && t.mayRemoveWaiter(t.waiters.transient.First) {
		t.dismiss(t.waiters.transient.First)
	}
}

// trimDetached removes the oldest detached waiters while there are too many.
func (t *Table) trimDetached() {
	for t.Detached() > t.settings.waiterCap() && t.mayRemoveWaiter(t.oldestDetached()) {
		t.giveUpOn(t.oldestDetached())
	}
}
