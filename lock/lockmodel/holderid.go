package lockmodel

// byHolder returns the waiters and the live grants that have the holder ID of c and one of its keys.
func (m *Model) byHolder(c Command) ([]*Waiter, []*Grant) {
	if c.Holder == noHolder {
		return nil, nil
	}
	found := func(other *Claim) bool { return other.Holder == c.Holder && len(common(c.Set, other.Keys)) > 0 }
	waiters := filter(m.waiters, func(w *Waiter) bool { return found(&w.Claim) })
	grants := filter(m.grants, func(g *Grant) bool { return found(&g.Claim) && !m.expired(g) })
	return waiters, grants
}

// newRequest decides a Q or an S that has found no predecessor by its request number.
func (m *Model) newRequest(c Command) {
	if c.Try == 0 {
		m.forgetDeparted(c.Owner)
	}
	if m.hasEnded(c) || m.recordOf(c) != nil && m.CountByHolder(c) > 0 {
		m.refuseFor(RefusedSuperseded, c.Set[0], c)
		return
	}
	waiters, _ := m.byHolder(c)
	for _, w := range filter(waiters, m.lapsed) {
		m.dropLapsed(w)
	}
	m.handOff()
	waiters, grants := m.byHolder(c)
	onlyGrant := len(waiters) == 0 && len(grants) == 1 && c.fitsGrant(grants[0])
	onlyWaiter := len(grants) == 0 && len(waiters) == 1 && c.fitsWaiter(waiters[0])
	switch {
	case len(waiters)+len(grants) == 0:
		m.acquire(c, nil)
	case onlyGrant && m.waitingPeriod():
		m.refuseToReplace(grants[0], c)
	case onlyGrant && m.outOfTokens():
		m.answer(Busy, c)
	case onlyGrant:
		m.replace(grants[0], c, true)
	case onlyWaiter && m.until(c) == m.now:
		m.refuseBesideWaiter(m.newWaiter(c))
	case onlyWaiter:
		m.supersede(waiters[0])
		m.acquire(c, waiters[0])
	default:
		m.refuseConflict(c, waiters, grants)
	}
}

// refuseBesideWaiter refuses a single try whose holder ID is waiting already, even if its keys are available.
func (m *Model) refuseBesideWaiter(try *Waiter) {
	inTheWay := filter(try.Keys, func(key string) bool { return m.availability(key, try) == unavailable })
	m.lose(try, "refused", inTheWay)
	m.refuse(try, inTheWay)
	if len(inTheWay) == 0 {
		m.outcomes[len(m.outcomes)-1].Refusal = m.withHolders(Refusal{Reason: RefusedReserved, Key: try.Keys[0]})
	}
}

// supersede removes a waiter in favour of a later command with its holder ID.
func (m *Model) supersede(w *Waiter) {
	if m.listens(w) {
		m.refuseFor(RefusedSuperseded, w.Keys[0], Command{Conn: w.Conn, Owner: w.Owner, Set: w.Keys})
	}
	m.leave(w)
	m.remember(w.Owner)
}

// refuseConflict refuses c at the first of its keys at which it has found something.
func (m *Model) refuseConflict(c Command, waiters []*Waiter, grants []*Grant) {
	var taken []string
	for _, w := range waiters {
		taken = append(taken, w.Keys...)
	}
	for _, g := range grants {
		taken = append(taken, g.Keys...)
	}
	m.refuseFor(RefusedHolderConflict, common(c.Set, taken)[0], c)
}

func (m *Model) refuseFor(reason RefusalReason, key string, c Command) {
	m.answer(TimedOut, c)
	m.outcomes[len(m.outcomes)-1].Refusal = Refusal{Reason: reason, Key: key}
}

// renewHolder decides a U.
func (m *Model) renewHolder(c Command) {
	_, grants := m.byHolder(c)
	if len(grants) == 1 {
		grants[0].Pinned = true
		grants[0].Deadline = max(grants[0].Deadline, m.now+c.lease())
	}
	m.answerHolder(Kept, c, grants)
}

// findHolder decides an O.
func (m *Model) findHolder(c Command) {
	waiters, grants := m.byHolder(c)
	for _, w := range waiters {
		switch {
		case len(grants) > 1:
		case m.overdue(w):
			m.dismiss(w)
			m.remember(w.Owner)
		default:
			m.recordDismissal(w)
			m.supersede(w)
		}
	}
	if len(grants) <= 1 {
		for _, key := range c.Set {
			m.supersedeDeparted(c.Holder, key)
		}
	}
	m.answerHolder(Found, c, grants)
}

// answerHolder answers a U or an O, with v if it has found exactly one grant.
func (m *Model) answerHolder(v Result, c Command, grants []*Grant) {
	switch len(grants) {
	case 0:
		m.refuseFor(RefusedNothingHeld, c.Set[0], c)
	case 1:
		m.answerWithGrant(v, m.claim(c), grants[0])
	default:
		m.refuseConflict(c, nil, grants)
	}
}
