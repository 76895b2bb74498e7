package lockmodel

import "slices"

// jobCases are the corners of jobsVersion that the random logs must reach.
var jobCases = []string{
	"a pool passes over a lower key", "a hand-off grants a pool", "the largest pool gets the largest set",
	"a pool leaves a free key to the next waiter",
	"a pool takes over an expired key", "a pool reserves a key against a try", "a pool is granted when the waiting period ends",
	"a retry names more keys than its grant has", "a withdrawal ends a grant by another key", "another secret's withdrawal leaves it",
	"a pool: refused", "a pool: timed out", "a pool: cancelled", "a pool: disconnected", "a pool: leader changed",
	"a pool: queue full", "a pool: too many waiters", "a pool: too many keys", "a pool: no token left",

	"entering again passes a queue", "entering again at the key cap", "entering again with a shorter lease",
	"entering again although a lower place is free", "entering again with more keys named", "entering again without a token left",
	"a retry keeps the pin", "a retry finds a done grant", "the retry of an expired grant finds its ID elsewhere",
	"an acquire finds only an expired grant", "an acquire finds several",
	"an attached waiter is superseded", "a detached waiter is superseded", "a waiter is superseded in the waiting period",
	"a waiter is superseded at a full queue", "a try finds its ID waiting, and its keys free",
	"a pinned grant meets F", "a pinned grant meets W", "a pinned grant meets X", "a pinned grant meets L", "a pinned grant meets W when expired",
	"U finds a grant", "U finds several", "U finds only a waiter",
	"O finds a grant and a waiter", "O finds several", "O finds a detached waiter", "O leads to a hand-off",

	"the switch finds holders and waiters", "a snapshot has a pinned grant", "a snapshot has a large waiter", "a snapshot has a detached waiter with an ID",
}

// jobCasesWithSmallBounds need an entry that leaves work over, or a small cap on large waiters.
var jobCasesWithSmallBounds = []string{
	"the cap on large waiters refuses", "a waiter of a closing connection is superseded",
	"an acquire finds an overdue waiter", "O finds an overdue waiter",
}

// tally says how often each case has happened.
type tally map[string]int

func (t tally) count(name string, happened bool) {
	if happened {
		t[name]++
	}
}

// countStepCases is called before m plays s.
func countStepCases(t tally, m *Model, s step) {
	countStampStepCases(t, m, s)
	countAwayStepCases(t, m, s)
	countWaitStepCases(t, m, s)
	t.count("the switch finds holders and waiters", s.upgrade == jobsVersion && m.bounded() && m.Keys() > 0 && m.Waiters() > 0)
	if s.snapshot > 0 {
		t.count("a snapshot has a pinned grant", first(m.grants, func(g *Grant) bool { return g.Pinned }) != nil)
		t.count("a snapshot has a large waiter", first(m.waiters, func(w *Waiter) bool { return len(w.Keys) > lockSetMax }) != nil)
		t.count("a snapshot has a detached waiter with an ID", first(m.waiters, func(w *Waiter) bool { return w.Detached && w.Holder != noHolder }) != nil)
	}
	if s.start == nil && m.waitingPeriod() && s.now >= m.period.end && len(m.waiters) > 0 {
		w := m.waiters[0]
		t.count("a pool is granted when the waiting period ends", w.PoolTake() > 0 && !w.Detached && w.Until > s.now && !m.outOfTokens())
	}
}

// countLosses is called at the end of a log.
func countLosses(t tally, m *Model) {
	for loss := range m.losses {
		t.count("a pool: "+loss.How, loss.Take > 0)
	}
}

func countJobCases(t tally, e *event) {
	var spare []string // keys that a pool has named, but not taken
	for _, o := range e.outcomes {
		t.count("a pool leaves a free key to the next waiter", o.Result == Granted && slices.Contains(spare, o.Key) && e.formerHoldersOf(o.Key) == nil)
		if o.Result == Granted && o.Receipt != nil && e.asked(o).Take < o.Keys {
			spare = filter(e.asked(o).Set, func(key string) bool { return !slices.Contains(o.Receipt.Keys, key) })
			t.count("a pool passes over a lower key", o.Key != e.asked(o).Set[0])
			t.count("a hand-off grants a pool", e.command.Op != JobRequest)
			t.count("the largest pool gets the largest set", o.Keys == poolMax && len(o.Receipt.Keys) == lockSetMax)
			t.count("a pool takes over an expired key", e.command.Op == JobRequest && slices.ContainsFunc(e.formerHoldersOf(o.Key), e.expired))
		}
		if o.Refusal.Reason == RefusedReserved && o.Refusal.Holders == 0 && e.command.Owner == o.Owner {
			queue := e.model.queues[o.Refusal.Key]
			t.count("a pool reserves a key against a try", len(queue) > 0 && queue[0].PoolTake() > 1)
		}
	}
	switch e.command.Op {
	case JobRequest:
		countAcquireCases(t, e)
	case RenewHolder, FindHolder:
		countHolderCases(t, e)
	default:
		countEndCases(t, e)
	}
}

func (e *event) expired(g Grant) bool { return e.model.now >= g.Deadline }

// answer returns the outcome of an S, a U or an O, which is zero if it waits.
func (e *event) answer() Outcome {
	for _, o := range slices.Backward(e.outcomes) {
		if o.Conn == e.command.Conn && o.Owner == e.command.Owner {
			return o
		}
	}
	return Outcome{}
}

// withHolder returns what had the command's holder ID and one of its keys.
func (e *event) withHolder() (waiters []*Waiter, live, expired []Grant) {
	c := e.command
	has := func(other Claim) bool {
		return c.Holder != noHolder && other.Holder == c.Holder && len(common(other.Keys, c.Set)) > 0
	}
	grants := filter(e.grants, func(g Grant) bool { return has(g.Claim) })
	return filter(e.waiters, func(w *Waiter) bool { return has(w.Claim) }), filter(grants, e.live), filter(grants, e.expired)
}

func countAcquireCases(t tally, e *event) {
	m, c, o := e.model, e.command, e.answer()
	waiters, live, expired := e.withHolder()
	t.count("the cap on large waiters refuses", o.Result == Busy && m.tooManyLargeWaiters(c.Set) && m.settings.MaxWaiters == roomyCap && !m.outOfTokens())
	for _, g := range e.grants {
		if g.Op == JobRequest && g.Owner == c.Owner {
			replaced := o.Result == Granted && e.live(g)
			t.count("a retry names more keys than its grant has", replaced && len(c.Set) > len(g.Keys))
			t.count("a retry keeps the pin", replaced && g.Pinned)
			t.count("a retry finds a done grant", g.Done && c.Holder != noHolder && c.Try > g.Try)
			t.count("the retry of an expired grant finds its ID elsewhere", e.expired(g) && c.Try > g.Try && c.Holder == g.Holder && len(waiters)+len(live) > 0)
			return
		}
	}
	t.count("an acquire finds only an expired grant", len(expired) > 0 && len(waiters)+len(live) == 0)
	t.count("an acquire finds several", len(waiters)+len(live) > 1)
	if len(live) == 1 && len(waiters) == 0 {
		g := live[0]
		t.count("entering again without a token left", o.Result == Busy)
		if o.Result == Granted {
			t.count("entering again passes a queue", len(m.queues[o.Key]) > 0)
			t.count("entering again at the key cap", m.Keys() >= int(m.settings.MaxKeys))
			t.count("entering again with a shorter lease", m.now+c.lease() < g.Deadline)
			t.count("entering again although a lower place is free", o.HasPlace && lowestFreePlace(m.holders[o.Key]) < o.Place)
			t.count("entering again with more keys named", len(c.Set) > len(g.Keys))
		}
	}
	if len(waiters) == 1 && len(live) == 0 && waiters[0].Owner != c.Owner {
		w := waiters[0]
		t.count("an acquire finds an overdue waiter", m.overdue(w) && !w.Detached)
		t.count("a try finds its ID waiting, and its keys free", o.Refusal.Reason == RefusedReserved && m.Waiters() == 0)
		if !m.lapsed(w) && !e.stillWaits(w) {
			t.count("an attached waiter is superseded", !w.Detached)
			t.count("a detached waiter is superseded", w.Detached)
			t.count("a waiter is superseded in the waiting period", m.waitingPeriod())
			t.count("a waiter is superseded at a full queue", len(m.queues[w.Keys[0]]) >= int(m.settings.MaxWaitersPerKey))
			heir := first(m.waiters, func(other *Waiter) bool { return other.Arrival == w.Arrival })
			t.count("a waiter of a closing connection is superseded", heir != nil && slices.Contains(m.closing, w.Conn))
		}
	}
}

func countHolderCases(t tally, e *event) {
	waiters, live, _ := e.withHolder()
	if e.command.Op == RenewHolder {
		t.count("U finds a grant", len(live) == 1)
		t.count("U finds several", len(live) > 1)
		t.count("U finds only a waiter", len(live) == 0 && len(waiters) > 0)
		return
	}
	t.count("O finds a grant and a waiter", len(live) == 1 && len(waiters) > 0)
	t.count("O finds several", len(live) > 1)
	for _, w := range waiters {
		t.count("O finds a detached waiter", w.Detached && !e.model.lapsed(w))
		t.count("O finds an overdue waiter", !w.Detached && e.model.overdue(w))
	}
	t.count("O leads to a hand-off", e.outcomes[len(e.outcomes)-1].Result == Granted)
}

func countEndCases(t tally, e *event) {
	m, c := e.model, e.command
	for _, g := range e.grants {
		if g.Op != JobRequest {
			continue
		}
		withdrawn := c.Op == Withdraw && c.Owner == g.Owner
		if withdrawn && !slices.Contains(g.Keys, c.Key) && e.live(g) && !g.Pinned {
			t.count("a withdrawal ends a grant by another key", !m.Holds(g.Keys[0], g.Token))
			t.count("another secret's withdrawal leaves it", m.Holds(g.Keys[0], g.Token))
		}
		t.count("a pinned grant meets "+string(c.Op), g.Pinned && e.live(g) && (withdrawn || c.Token == g.Token))
		t.count("a pinned grant meets W when expired", g.Pinned && e.expired(g) && withdrawn)
	}
}
