package lockmodel

import (
	"math"
	"slices"
)

// request decides a Q or an S, which may repeat an earlier one.
func (m *Model) request(c Command) {
	w, g := m.byNumber(c.Owner)
	switch {
	case w != nil && m.lapsed(w):
		m.dropLapsed(w)
		m.handOff()
		m.newRequest(c)
	case w != nil && !c.retriesWaiter(w), g != nil && !c.retriesGrant(g), g != nil && m.lingers(g):
		m.answer(TimedOut, c)
	case w != nil:
		m.timeOut(w)
		m.acquire(c, w)
	case g != nil && m.expired(g):
		g.superseded = true
		m.newRequest(c)
	case g != nil && m.waitingPeriod() && g.Pinned:
		m.refuseToReplace(g, c)
	case g != nil && m.waitingPeriod():
		m.giveBack(g, c)
	case g != nil && m.outOfTokens():
		m.answer(Busy, c)
	case g != nil:
		m.replace(g, c, g.Pinned)
	default:
		m.newRequest(c)
	}
}

func (c Command) repeats(earlier *Claim) bool { return c.Try > earlier.Try && c.Op == earlier.Op }

func (c Command) retriesWaiter(w *Waiter) bool {
	return c.repeats(&w.Claim) && c.Holder == w.Holder && c.fitsWaiter(w)
}

func (c Command) retriesGrant(g *Grant) bool {
	return c.repeats(&g.Claim) && (c.Holder == g.Holder || g.Done) && c.fitsGrant(g)
}

// fitsWaiter reports whether c asks for just what w waits for.
func (c Command) fitsWaiter(w *Waiter) bool {
	return c.Limit == w.Limit && c.take() == w.Take && slices.Equal(c.Set, w.Keys)
}

// fitsGrant reports whether g is one of the grants that c could get.
func (c Command) fitsGrant(g *Grant) bool {
	return c.Limit == g.Limit && c.take() == len(g.Keys) && len(common(c.Set, g.Keys)) == len(g.Keys)
}

// replace ends old, and grants its keys to c. Others may rely on a grant with a holder ID, so
// the new one promises no less.
func (m *Model) replace(old *Grant, c Command, pinned bool) {
	m.end(old, "replaced")
	g := m.addGrant(m.claim(c), old.Keys)
	if g.Holder != noHolder {
		g.Place = old.Place
		g.Deadline = max(g.Deadline, old.Deadline)
		g.Pinned = pinned
	}
	m.answerWithGrant(Granted, m.claim(c), g)
}

// byNumber returns the waiter or the grant of a Q or an S, if there is one.
func (m *Model) byNumber(number uint64) (*Waiter, *Grant) {
	return first(m.waiters, func(w *Waiter) bool { return w.Op.numbered() && w.Owner == number }),
		first(m.grants, func(g *Grant) bool { return g.Op.numbered() && g.Owner == number && !g.superseded })
}

// acquire decides any acquire. predecessor is the waiter whose position it takes, or nil.
func (m *Model) acquire(c Command, predecessor *Waiter) {
	w := m.newWaiter(c)
	capped := predecessor == nil
	if !capped {
		w.Arrival, w.Since, w.tieBreak = predecessor.Arrival, predecessor.Since, predecessor.tieBreak
	}
	record := m.recordOf(c)
	if record != nil {
		m.restoreRank(w, record)
	}
	is := func(a availability) func(string) bool {
		return func(key string) bool { return m.availability(key, w) == a }
	}
	lose := func(how string) { m.lose(w, how, filter(w.Keys, is(unavailable))) }
	keys := filter(w.Keys, func(key string) bool { return m.availability(key, w) != unavailable })
	keys = keys[:min(len(keys), w.Take)]
	switch available := len(keys) == w.Take; {
	case available && capped && !m.makeSpace(keys, is(open)):
		lose(m.capReached(w.Keys, true))
		m.answer(Busy, c)
	case available && m.outOfTokens():
		lose("no token left")
		m.answer(Busy, c)
	case available:
		m.endExpired(filter(keys, is(byTakeover)))
		m.grant(w.Claim, keys)
		m.departed = without(m.departed, record)
	case w.Until == m.now:
		lose("refused")
		m.refuse(w, filter(w.Keys, is(unavailable)))
	case capped && (m.queuesFull(w.Keys) || !m.makeSpace(w.Keys, m.unused)):
		lose(m.capReached(w.Keys, false))
		m.answer(Busy, c)
	default:
		m.enqueue(w)
		m.departed = without(m.departed, record)
		if !capped && m.keeps(predecessor) {
			m.changed = nil // a keeper that is resumed marks nothing
		}
	}
}

// newWaiter returns what c would be as the latest waiter.
func (m *Model) newWaiter(c Command) *Waiter {
	return &Waiter{Claim: m.claim(c), Arrival: m.arrivals + 1, Since: m.since(c), Until: m.until(c), tieBreak: m.arrivals + 1, legacy: !m.extended()}
}

func (m *Model) claim(c Command) Claim {
	claim := Claim{Op: c.Op, Keys: c.keys(), Take: c.take(), Conn: c.Conn, Owner: c.Owner, Limit: 1, Lease: c.lease(), Label: m.labels[c.Conn]}
	if c.Op.numbered() {
		claim.Limit, claim.Try, claim.Note = c.Limit, c.Try, c.Note
		claim.Detailed, claim.CallID = c.Detailed, c.CallID
	}
	if c.Op == JobRequest {
		claim.Detailed = true
		claim.Holder = c.Holder
	}
	return claim
}

func (m *Model) until(c Command) uint64 {
	if c.Op == Acquire && c.Wait == 0 && m.settings.WaitZeroBlocks || c.Op.numbered() && c.WaitMillis == math.MaxUint32 {
		return Forever
	}
	return m.now + uint64(c.Wait)*second + uint64(c.WaitMillis)*millisecond
}

type availability int

const (
	unavailable availability = iota
	open
	byTakeover // once its expired holders are ended
)

func (m *Model) availability(key string, w *Waiter) availability {
	holders := m.holders[key]
	live := func(g *Grant) bool { return !m.settings.TakeOverExpired || !m.expired(g) }
	switch {
	case m.waitingPeriod(), m.keeperAhead(key, w):
		return unavailable
	case len(holders) > 0 && first(holders, live) == nil:
		return byTakeover
	case m.somebodyAhead(key, w):
		return unavailable
	case hasRoom(holders, w.Limit):
		return open
	case hasRoom(filter(holders, live), w.Limit):
		return byTakeover
	}
	return unavailable
}

func (m *Model) endExpired(keys []string) {
	for _, key := range keys {
		for _, g := range byDeadline(filter(m.holders[key], m.expired)) {
			m.end(g, "expired")
		}
	}
}

func (m *Model) unused(key string) bool { return len(m.holders[key])+len(m.queues[key]) == 0 }

// makeSpace reports whether the key cap has space for those of keys that need it. A
// standalone server makes space by ending expired grants that nobody waits for.
func (m *Model) makeSpace(keys []string, needsSpace func(key string) bool) bool {
	for {
		needed := len(filter(keys, needsSpace))
		if needed == 0 || m.Keys()+m.Reserved()+needed <= int(m.settings.MaxKeys) {
			return true
		}
		g := first(byDeadline(m.grants), m.idle)
		if !m.settings.TakeOverExpired || g == nil || !m.expired(g) {
			return false
		}
		m.end(g, "expired")
	}
}

func (m *Model) queuesFull(keys []string) bool {
	surplus := 0
	if m.bounded() {
		surplus = max(0, m.Keys()-int(m.settings.MaxKeys)) + max(0, m.Detached()-int(m.settings.MaxWaiters))
	}
	return m.Waiters()+len(keys)+surplus > int(m.settings.MaxWaiters) || m.tooManyLargeWaiters(keys) ||
		slices.ContainsFunc(keys, func(key string) bool { return len(m.queues[key]) >= int(m.settings.MaxWaitersPerKey) })
}

// tooManyLargeWaiters reports whether a further waiter for keys would exceed the cap on the keys of large waiters.
func (m *Model) tooManyLargeWaiters(keys []string) bool {
	if len(keys) <= setMax {
		return false
	}
	named := len(keys)
	for _, w := range m.waiters {
		if len(w.Keys) > setMax {
			named += len(w.Keys)
		}
	}
	return named > 100_000*m.perEntry/4096
}

// capReached says why an acquire is Busy.
func (m *Model) capReached(keys []string, available bool) string {
	switch {
	case available && m.outOfTokens():
		return "no token left"
	case available || !m.queuesFull(keys):
		return "too many keys"
	case slices.ContainsFunc(keys, func(key string) bool { return len(m.queues[key]) >= int(m.settings.MaxWaitersPerKey) }):
		return "queue full"
	}
	return "too many waiters"
}

func (m *Model) enqueue(w *Waiter) {
	insert := func(list []*Waiter, order func(a, b *Waiter) int) []*Waiter {
		i, _ := slices.BinarySearchFunc(list, w, order)
		return slices.Insert(list, i, w)
	}
	m.arrivals = max(m.arrivals, w.Arrival)
	m.waiters = insert(m.waiters, byArrival)
	for _, key := range w.Keys {
		m.queues[key] = insert(m.queues[key], byRank)
	}
}
