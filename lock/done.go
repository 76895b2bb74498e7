package lock

// A holder that releases with a delay is done: its client has let go of the lock, and the grant
// only keeps others out until its new deadline. Nothing that the client sent earlier may undo
// that, however late it arrives. Only a plain or a forced release ends the grant sooner.

// releaseLater makes a grant done, and moves its deadline to the end of the delay.
func (t *Table) releaseLater(c *command) {
	switch id := t.grantNamedBy(c); {
	case id == 0:
	case t.lingers(id): // a repeat, which must not move the end
		t.answerDelayed(c)
	case t.done(id): // a repeat after the end
		t.answer(NotHeld, c)
	case t.expired(id), c.lease == 0:
		t.answer(Released, c)
		t.endGrant(id, EndReleased)
	default:
		t.markDone(id)
		t.setDeadline(id, t.after(c.lease))
		t.answerDelayed(c)
	}
}

func (t *Table) answerDelayed(c *command) {
	o := t.newOutcome(Released, c.conn, c.owner, c.keys.first, c.keys.count)
	o.Token, o.Delayed = c.token, true
	t.observers.sink.Outcome(o)
}

func (t *Table) done(id grantID) bool { return t.profiles.At(t.grants.At(id).profile).done }

// lingers reports whether a grant is done and has not reached its deadline. From then on it is
// expired like any other.
func (t *Table) lingers(id grantID) bool { return t.done(id) && !t.expired(id) }

func (t *Table) markDone(id grantID) {
	g := t.grants.At(id)
	t.grantWillChange(id, g)
	t.bindings.unbind(id)
	p := t.profiles.At(g.profile).profile
	if p.hasID() { // its holder has let go, and a release by the ID would cut the delay short
		t.unindexID(id, &p, t.grantKeys(g, new(keyBuffer)))
	}
	p.done = true
	p.id = callerID{}
	p.hasHolder = false
	p.pinned = false
	if p.origin == fromBaseRules { // its record and its hash have no room for a profile
		p.origin = fromAcquireSet
	}
	g.profile = t.profiles.replace(g.profile, p)
	t.grantChanged(id, g)
	if t.watched() {
		t.reportChange(t.grantKeys(g, new(keyBuffer)))
	}
}

// endOfDone returns how and when a done grant ends, for history and metrics. Its holder has
// released it, whichever command removes it, and it was over at its deadline at the latest.
func (t *Table) endOfDone(g *grant, reason EndReason) (EndReason, Time) {
	if reason == EndForced {
		return reason, t.now
	}
	return EndReleased, min(t.now, g.deadline())
}
