package lockmodel

import "slices"

// stampCases are the corners of stampsVersion that the random logs must reach.
var stampCases = []string{
	"a stamp enters in the middle of a queue", "a stamp ties with a waiter", "a stamp lies in the future", "a stamp takes a reserved key",
	"a stamp meets a waiter from before rules 3", "a retry has an earlier stamp", "a retry has a later stamp", "a successor by ID has an earlier stamp",

	"a keeper refuses a try", "a keeper takes one key of a pool", "a stamp passes a keeper", "a keeper is resumed and granted",
	"a withdrawn keeper leads to a hand-off", "a lapsed keeper leads to a hand-off", "a disconnect makes a keeper",

	"an ended waiter is refused", "an ended waiter is refused late in a grace period", "an acquire without an ID has the number of an ended waiter",

	"the switch finds a keeper", "a snapshot has a stamped waiter", "a snapshot has a keeper", "a snapshot has an ended waiter",
}

// stampCasesWithSmallBounds need a small cap on the records of ended waiters.
var stampCasesWithSmallBounds = []string{"the records of ended waiters are full"}

// countStampStepCases is called before m plays s.
func countStampStepCases(t tally, m *Model, s step) {
	wouldKeep := func(w *Waiter) bool { return w.Detached && w.Op.numbered() && len(w.Keys) > 1 }
	t.count("the switch finds a keeper", s.upgrade == stampsVersion && !m.stamps() && first(m.waiters, wouldKeep) != nil)
	t.count("the records of ended waiters are full", len(m.ended) == 4*m.perEntry)
	if s.snapshot > 0 {
		t.count("a snapshot has a stamped waiter", !slices.IsSortedFunc(m.waiters, byRank))
		t.count("a snapshot has a keeper", first(m.waiters, m.keeps) != nil)
		t.count("a snapshot has an ended waiter", len(m.ended) > 0)
	}
}

func countStampCases(t tally, e *event) {
	m, c := e.model, e.command
	handsOff := slices.ContainsFunc(e.outcomes, func(o Outcome) bool { return o.Result == Granted })
	for _, w := range filter(e.waiters, m.keeps) {
		left := !e.stillWaits(w)
		t.count("a keeper is resumed and granted", left && c.Op == w.Op && c.Owner == w.Owner && e.answer().Result == Granted)
		t.count("a withdrawn keeper leads to a hand-off", left && handsOff && c.Op == Withdraw)
		t.count("a lapsed keeper leads to a hand-off", left && handsOff && c.Op == 0 && !m.overdue(w))
	}
	t.count("a disconnect makes a keeper", c.Op == Gone && first(m.waiters, m.keeps) != nil && m.now > m.graceEnd-gracePeriod)
	if c.Op != JobRequest {
		return
	}
	o := e.answer()
	if w := m.firstAt(o.Refusal.Key); o.Refusal.Reason == RefusedReserved && w != nil && w.Detached {
		t.count("a keeper refuses a try", true)
		t.count("a keeper takes one key of a pool", w.Take == 1)
	}
	if w := m.firstAt(o.Key); o.Result == Granted && c.Stamp != 0 && w != nil && e.formerHoldersOf(o.Key) == nil {
		t.count("a stamp takes a reserved key", !w.Detached && c.Stamp < w.Since)
		t.count("a stamp passes a keeper", w.Detached && c.Stamp < w.Since)
	}
	for _, record := range m.ended {
		if record.number == c.Owner {
			t.count("an ended waiter is refused", o.Refusal.Reason == RefusedSuperseded)
			t.count("an ended waiter is refused late in a grace period", o.Refusal.Reason == RefusedSuperseded && m.now >= record.until)
			t.count("an acquire without an ID has the number of an ended waiter", c.Holder == noHolder)
		}
	}
	if w := first(m.waiters, func(w *Waiter) bool { return !slices.Contains(e.waiters, w) }); w != nil && c.Stamp != 0 {
		countStampedWaiterCases(t, e, w)
	}
}

func countStampedWaiterCases(t tally, e *event, w *Waiter) {
	stamp := e.command.Stamp
	if before := first(e.waiters, func(other *Waiter) bool { return other.Arrival == w.Arrival }); before != nil {
		t.count("a retry has an earlier stamp", before.Owner == w.Owner && stamp < before.Since)
		t.count("a retry has a later stamp", before.Owner == w.Owner && stamp > before.Since)
		t.count("a successor by ID has an earlier stamp", before.Owner != w.Owner && stamp < before.Since)
		return
	}
	queue := e.model.queues[w.Keys[0]]
	i := slices.Index(queue, w)
	t.count("a stamp enters in the middle of a queue", i > 0 && i < len(queue)-1)
	t.count("a stamp ties with a waiter", i > 0 && queue[i-1].Since == stamp && stamp < e.model.now)
	t.count("a stamp lies in the future", stamp > e.model.now)
	t.count("a stamp meets a waiter from before rules 3", i > 0 && queue[i-1].legacy && stamp < queue[i-1].Since)
}
