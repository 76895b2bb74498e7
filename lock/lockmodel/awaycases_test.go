package lockmodel

import "slices"

// awayCases are the corners of awayVersion that the random logs must reach.
var awayCases = []string{
	"a waiter is sent away", "it is sent away late in a grace period", "it is detached with 3 s of a grace period left",
	"it is sent away in the waiting period", "a gateway's waiter departs", "a waiter departs under release on disconnect",

	"a hand-off passes an away waiter", "it passes a row of them", "it passes one for several keys", "it passes one without a token left",
	"an away waiter reserves a key against a try", "an away waiter counts for a cap", "an away waiter becomes overdue",
	"a time away ends", "a time away ends in a grace period", "a new leader finds an away waiter", "a drain finds an away waiter",
	"an away waiter is retried", "an away waiter is superseded", "an away waiter meets W", "an away waiter meets O",

	"a detached waiter departs after the grace period", "a detached waiter departs beyond the cap",
	"F leaves a record", "F leaves none without a waiter", "F leaves none for an expired grant", "F finds only a keeper", "F finds the lowest stamp",
	"a record supersedes another", "O supersedes a record", "O misses a record by its first key", "O finds several grants and a record",
	"W forgets a record by another key", "try 0 forgets a record",

	"a Q returns", "an S returns with a holder ID", "an S returns without one", "a return is granted", "a return enters in the middle of a queue",
	"a return goes before a waiter with its time", "a return has an earlier stamp", "a return has a later stamp",
	"a return has other keys", "a return from F waits",
	"a return finds a later waiter", "a return finds a later grant", "a return is busy", "a return tries in vain",
	"a waiter that has returned is retried", "a waiter that has returned departs again",

	"the switch finds a waiter that can be sent away", "a snapshot has an away waiter", "a snapshot has a waiter that has returned",
	"a snapshot has a record with a rank", "a snapshot has a record with a stamp",
}

// awayCasesWithSmallBounds need an entry that leaves work over, or a small cap on the records.
var awayCasesWithSmallBounds = []string{
	"a closing connection has sent a waiter away", "a key is paused for an away waiter", "a time away is over, and no removal is left",
	"an acquire makes its own waiter depart, and returns", "an acquire makes a waiter with its holder ID depart",
	"a full memory forgets its oldest record", "a full memory takes no new record", "the switch finds a closing connection",
	"a first entry makes a waiter depart by the time before",
}

func hasReturned(w *Waiter) bool { return w.tieBreak != w.Arrival }

// countAwayStepCases is called before m plays s.
func countAwayStepCases(t tally, m *Model, s step) {
	if s.upgrade == awayVersion && !m.sendsAway() {
		t.count("the switch finds a waiter that can be sent away", first(m.waiters, func(w *Waiter) bool { return w.Op.numbered() && !w.Detached }) != nil)
		t.count("the switch finds a closing connection", len(m.closing) > 0)
	}
	if w := m.firstAway(); w != nil {
		over := s.start == nil && s.now >= w.awayUntil && s.now < w.Until
		t.count("a time away ends", over && s.now >= m.graceEnd)
		t.count("a time away ends in a grace period", over && s.now < m.graceEnd)
		t.count("a time away is over, and no removal is left", m.now >= w.awayUntil)
		t.count("a new leader finds an away waiter", s.start != nil)
	}
	for _, key := range m.paused {
		t.count("a key is paused for an away waiter", len(m.queues[key]) > 0 && m.queues[key][0].Away && len(m.holders[key]) == 0)
	}
	if s.snapshot > 0 {
		t.count("a snapshot has an away waiter", m.firstAway() != nil)
		t.count("a snapshot has a waiter that has returned", first(m.waiters, hasReturned) != nil)
		for _, d := range m.departed {
			t.count("a snapshot has a record with a rank", d.tieBreak != 0)
			t.count("a snapshot has a record with a stamp", d.tieBreak == 0)
		}
	}
}

func countAwayCases(t tally, e *event) {
	if !e.hasRules7() {
		return
	}
	countGoneWaiterCases(t, e)
	countRecordCases(t, e)
	if e.command.Op == Free {
		countRevokeCases(t, e)
	}
	if d := first(e.records, func(d *departedWaiter) bool { return d.number == e.command.Owner }); d != nil && e.command.Op.numbered() {
		countReturnCases(t, e, d)
	}
}

// newRecord returns the record that the event has added for a request number, or nil.
func (e *event) newRecord(number uint64) *departedWaiter {
	return first(e.model.departed, func(d *departedWaiter) bool { return d.number == number && !slices.Contains(e.records, d) })
}

func countGoneWaiterCases(t tally, e *event) {
	m, c, o := e.model, e.command, e.answer()
	sameHolder, _, _ := e.withHolder()
	passed := 0
	for _, w := range e.waiters {
		left, record := !e.stillWaits(w), e.newRecord(w.Owner)
		departed, retried := left && record != nil, left && c.Op == w.Op && c.Owner == w.Owner
		if c.Op == Gone && w.Op.numbered() {
			sent := w.Away && w.awayUntil == m.now+awayTime
			t.count("a waiter is sent away", sent)
			t.count("it is sent away late in a grace period", sent && m.inGrace())
			t.count("it is sent away in the waiting period", sent && m.waitingPeriod())
			t.count("a closing connection has sent a waiter away", sent && slices.Contains(m.closing, c.Conn))
			t.count("it is detached with 3 s of a grace period left", w.Detached && m.graceEnd == m.now+awayTime)
			t.count("a gateway's waiter departs", departed && w.Conn == firstGatewayConn && !m.settings.ReleaseOnDisconnect)
			t.count("a waiter departs under release on disconnect", departed && w.Conn == c.Conn && m.settings.ReleaseOnDisconnect)
		}
		if w.Away && departed && m.now < w.awayUntil {
			passed++
			t.count("it passes one for several keys", w.Take > 1)
			t.count("it passes one without a token left", m.outOfTokens())
		}
		if w.Away {
			t.count("an away waiter reserves a key against a try", o.Refusal.Reason == RefusedReserved && m.firstAt(o.Refusal.Key) == w)
			t.count("an away waiter counts for a cap", o.Result == Busy && m.Waiters() == int(m.settings.MaxWaiters))
			t.count("an away waiter becomes overdue", left && m.overdue(w))
			t.count("a drain finds an away waiter", c.Op == Drain)
			t.count("an away waiter is retried", retried)
			t.count("an away waiter is superseded", left && !retried && c.Op == JobRequest && slices.Contains(sameHolder, w))
			t.count("an away waiter meets W", left && c.Op == Withdraw && c.Owner == w.Owner)
			t.count("an away waiter meets O", left && c.Op == FindHolder && slices.Contains(sameHolder, w))
		}
		if w.Detached && departed {
			t.count("a detached waiter departs after the grace period", !m.inGrace())
			t.count("a detached waiter departs beyond the cap", m.inGrace() && record.at == m.now && c.Op != Drain)
			t.count("a first entry makes a waiter depart by the time before", record.at < m.now)
			t.count("an acquire makes a waiter with its holder ID depart", c.Op == JobRequest && c.Owner != w.Owner)
		}
		heir := first(m.waiters, func(heir *Waiter) bool { return heir.Arrival != w.Arrival && heir.tieBreak == w.tieBreak })
		t.count("an acquire makes its own waiter depart, and returns", retried && heir != nil)
		t.count("a waiter that has returned is retried", retried && hasReturned(w) && !m.lapsed(w))
		t.count("a waiter that has returned departs again", departed && hasReturned(w))
		t.count("a full memory takes no new record", left && w.Away && !m.overdue(w) && c.Op == 0 && record == nil && m.departedFull())
	}
	t.count("a hand-off passes an away waiter", passed > 0)
	t.count("it passes a row of them", passed > 1)
}

func countRecordCases(t tally, e *event) {
	m, c := e.model, e.command
	_, live, _ := e.withHolder()
	for i, d := range e.records {
		forgotten := !slices.Contains(m.departed, d)
		superseded := forgotten && slices.ContainsFunc(m.ended, func(ended endedWaiter) bool { return ended.number == d.number })
		t.count("a record supersedes another", superseded && c.Op != FindHolder)
		t.count("W forgets a record by another key", forgotten && c.Op == Withdraw && c.Key != d.key)
		t.count("a full memory forgets its oldest record", i == 0 && forgotten && !superseded && c.Op == 0)
		if c.Op == FindHolder && c.Holder == d.holder {
			t.count("O supersedes a record", superseded)
			t.count("O misses a record by its first key", !forgotten && len(live) <= 1)
			t.count("O finds several grants and a record", len(live) > 1 && slices.Contains(c.Set, d.key))
		}
	}
}

func countRevokeCases(t tally, e *event) {
	for _, g := range e.grants {
		if g.Token != e.command.Token || e.outcomes[0].Result != Released || !g.Op.numbered() {
			continue
		}
		rivals := filter(e.waiters, func(w *Waiter) bool { return e.competes(w, g.Keys) })
		t.count("F leaves none without a waiter", len(rivals) == 0 && !e.expired(g))
		t.count("F leaves none for an expired grant", len(rivals) > 0 && e.expired(g))
		if d := e.newRecord(g.Owner); d != nil {
			t.count("F leaves a record", true)
			t.count("F finds only a keeper", len(rivals) == 1 && rivals[0].Detached)
			t.count("F finds the lowest stamp", first(rivals, func(w *Waiter) bool { return w.rankedSince() <= 1 }) != nil)
		}
	}
}

func countReturnCases(t tally, e *event, d *departedWaiter) {
	m, c, o := e.model, e.command, e.answer()
	if c.Try == 0 {
		t.count("try 0 forgets a record", true)
		return
	}
	waiters, live, _ := e.withHolder()
	t.count("a return finds a later waiter", len(waiters) > 0)
	t.count("a return finds a later grant", len(live) > 0)
	t.count("a return is granted", o.Result == Granted)
	t.count("a return is busy", o.Result == Busy)
	t.count("a return tries in vain", o.Result == TimedOut && o.Refusal.Reason != RefusedSuperseded)
	w, _ := m.byNumber(c.Owner)
	if w == nil {
		return
	}
	t.count("a Q returns", c.Op == Request)
	t.count("an S returns with a holder ID", c.Holder != noHolder)
	t.count("an S returns without one", c.Op == JobRequest && c.Holder == noHolder)
	t.count("a return has an earlier stamp", c.Stamp != 0 && c.Stamp < d.since)
	t.count("a return has a later stamp", c.Stamp > d.since)
	t.count("a return has other keys", !slices.Contains(c.Set, d.key))
	t.count("a return from F waits", d.tieBreak == 0)
	queue := m.queues[w.Keys[0]]
	if i := slices.Index(queue, w); i < len(queue)-1 {
		t.count("a return enters in the middle of a queue", i > 0)
		t.count("a return goes before a waiter with its time", queue[i+1].Since == w.Since)
	}
}
