package lockmodel

import "math"

// planAway makes a log with stamps switch to awayVersion, mostly from the rules just before.
func (g *generator) planAway() {
	g.awayFrom = pick(g, 1, 2+g.rng.IntN(stepsPerRun/2))
	g.stampsFrom = pick(g, 1, 1, 1, g.stampsFrom)
}

// adaptToAway lets most leaders send waiters away, and gives some few positions for detached ones.
func (g *generator) adaptToAway(s *Settings) {
	s.ReleaseOnDisconnect = g.one(6)
	if g.one(6) {
		s.MaxWaiters = uint32(2 + g.rng.IntN(6))
	}
}

// awayInstants are those at which a rule of awayVersion begins or ceases to apply.
func (g *generator) awayInstants() []uint64 {
	m := g.model
	instants := []uint64{m.graceEnd, max(m.graceEnd, awayTime) - awayTime, max(m.graceEnd, awayTime) - awayTime + 1}
	for _, w := range filter(m.waiters, isAway) {
		instants = append(instants, w.awayUntil)
	}
	if m.departedFull() {
		instants = append(instants, m.departed[0].at+departedKeptFor)
	}
	return instants
}

func isAway(w *Waiter) bool { return w.Away }

// awayCommand builds queues, breaks their connections, lets their turns come, and brings their clients back.
func (g *generator) awayCommand() Command {
	m := g.model
	switch n := g.rng.IntN(22); {
	case n < 3 && len(m.waiters) > 0:
		if conn := pick(g, m.waiters...).Conn; conn != 0 {
			return Command{Op: Gone, Conn: conn}
		}
	case n < 6 && len(m.grants) > 0:
		held := pick(g, m.grants...)
		return Command{Op: pick(g, Release, Free), Conn: g.conn(), Token: held.Token, Key: held.Keys[0]}
	case n < 11 && len(m.departed) > 0:
		return g.aimAt(g.requestOf(pick(g, m.departed...)))
	case n < 13 && first(m.waiters, isAway) != nil:
		return g.aimAt(pick(g, filter(m.waiters, isAway)...).Claim)
	case n < 14 && m.Detached() > 0:
		return g.aimAt(pick(g, filter(m.waiters, isDetached)...).Claim)
	case n < 16 && first(m.waiters, isAway) != nil:
		return g.meet(pick(g, filter(m.waiters, isAway)...))
	}
	c := pick(g, g.request(), g.jobRequest())
	c.WaitMillis, c.LeaseMillis, c.Try = pick[uint32](g, 2000, 60_000, math.MaxUint32), 60_000, 0
	g.asked[c.Owner] = m.claim(c)
	return c
}

// meet returns a single try for a key of w, a release of one, or a drain.
func (g *generator) meet(w *Waiter) Command {
	key := pick(g, w.Keys...)
	try := g.request()
	try.Set, try.WaitMillis, try.Detailed = []string{key}, 0, true
	return pick(g, try, try, Command{Op: Force, Token: g.token(key), Key: key}, Command{Op: Drain})
}

// requestOf returns what a departed waiter has asked for, or else something with its number, holder ID and first key.
func (g *generator) requestOf(d *departedWaiter) Claim {
	if earlier, known := g.asked[d.number]; known && !g.one(8) {
		return earlier
	}
	return Claim{Op: JobRequest, Owner: d.number, Keys: []string{d.key}, Take: 1, Limit: 1, Holder: d.holder}
}

// aimAt mostly retries an acquire. Otherwise it withdraws it, or is another call with its holder ID.
func (g *generator) aimAt(earlier Claim) Command {
	c := g.request()
	c.Owner, c.Try, c.Set, c.Limit = earlier.Owner, earlier.Try+pick[uint16](g, 1, 1, 1, 1, 1, 0), earlier.Keys, earlier.Limit
	if g.one(2) {
		c.WaitMillis = 60_000
	}
	switch n := g.rng.IntN(10); {
	case n == 0:
		return Command{Op: Withdraw, Conn: c.Conn, Owner: c.Owner, Key: pick(g, g.key(), c.Set[0])}
	case n == 1 && earlier.Holder != noHolder:
		return Command{Op: FindHolder, Conn: c.Conn, Owner: g.rng.Uint64N(1 << 20), Holder: earlier.Holder, Set: pick(g, c.Set, g.pool())}
	case n < 4 && earlier.Holder != noHolder:
		c.Owner, c.Try = g.rng.Uint64N(1<<20), 0
	}
	if earlier.Op != JobRequest {
		return c
	}
	c.Op, c.Detailed, c.Take, c.Holder = JobRequest, false, earlier.Take, earlier.Holder
	if g.model.stamps() && g.one(4) {
		c.Stamp = g.stamp()
	}
	return wellFormed(c)
}
