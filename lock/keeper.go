package lock

// Clients come back to a new leader in any order. If a detached waiter held nobody up, a small job that came
// back first would take the keys that a large one had reserved. So from rules 6 on, a detached waiter for
// several keys is a keeper: later waiters get none of its keys. A waiter for one key is not, or each client
// that has died with the old leader would block its lock for the grace period.
//
// A change of leader visits no waiter, and neither does the switch of rules. So under all rules, each key has the
// claims that would keep it in a line of their own, whether they are attached or not.

// keepsKeys reports whether a waiter with this profile is a keeper while it is detached under rules 6.
func (p *profile) keepsKeys() bool { return p.keys > 1 && p.origin == fromExtended }

// lineFor returns the line in which a waiter with profile p has its claim for as long as it lives.
func (d *keyDetails) lineFor(p *profile) *line {
	if p.keepsKeys() {
		return &d.keeping
	}
	return &d.yielding
}

// first returns the waiter that is next at key, or 0: the front of its queue, or a keeper before that. key may be 0.
func (t *Table) first(key keyID) waiterID {
	if t.Detached() == 0 || !t.hasStamps() {
		return t.front(key)
	}
	d := t.detailsOf(key)
	if d == nil {
		return 0
	}
	// An attached waiter among d.keeping is in the queue too, so it does no harm here.
	return t.waiters.ofClaim(t.waiters.earlier(t.frontClaim(key), t.waiters.firstIn(&d.keeping)))
}

func (t *Table) isKeeper(w *waiter) bool {
	return !t.attached(w) && t.hasStamps() && t.profiles.At(w.profile).keepsKeys()
}

// keepsFrom reports whether a waiter is a keeper with a lower rank than r. id may be 0.
func (t *Table) keepsFrom(id waiterID, r Rank) bool {
	return id != 0 && t.isKeeper(t.waiters.At(id)) && t.waiters.At(id).rank().before(r)
}

// stopKeeping takes a keeper's claim out of its line. The front waiter of the key may be next then.
func (t *Table) stopKeeping(id claimID) {
	c := t.waiters.claims.At(id)
	key := c.key
	mayUnstall := t.anyStalled() && t.first(key) == c.waiter
	t.waiters.leave(&t.detailsOf(key).keeping, id, t.waiters.keyLinks)
	if mayUnstall && t.first(key) == t.front(key) { // behind another keeper, it is no nearer to the key
		t.unstallFront(key)
	}
	t.markChanged(key)
}
