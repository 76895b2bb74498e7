package lockmodel

import (
	"cmp"
	"slices"
)

// The referee's part for stampsVersion. It works out from the commands who came first, and which waiters have ended.

func (e *event) hasRules6() bool { return e.model.settings.Version >= stampsVersion }

// arrivedAt is when the job of the command has arrived, according to that command.
func (e *event) arrivedAt() uint64 {
	if e.model.settings.Version < extendedVersion {
		return 0
	}
	return min(cmp.Or(e.command.Stamp, Forever), e.model.now)
}

// noteArrivals gives a new waiter the time of the one that it continues, or else its own.
func (r *referee) noteArrivals() {
	for _, w := range r.model.waiters {
		if _, known := r.arrived[w.Arrival]; !known {
			r.arrived[w.Arrival] = r.arrivedAt()
		}
	}
}

// inTurn returns waiters in the order in which they are to be served.
func (r *referee) inTurn(waiters []*Waiter) []*Waiter {
	return slices.SortedStableFunc(slices.Values(waiters), func(a, b *Waiter) int { return cmp.Compare(r.arrived[a.Arrival], r.arrived[b.Arrival]) })
}

// comesBefore reports whether the grant o is for the command, whose job has arrived before that of w.
func (r *referee) comesBefore(o Outcome, w *Waiter) bool {
	return r.command.Stamp != 0 && r.command.Owner == o.Owner && r.arrivedAt() < r.arrived[w.Arrival]
}

// reserves reports whether nobody may pass w, although it may have lost its connection.
func (e *event) reserves(w *Waiter) bool {
	return e.hasRules6() && len(w.Keys) > 1 && (w.Op == Request || w.Op == JobRequest)
}

// noteEnded remembers the waiters that the command has ended by their holder ID, unless their time was up anyway.
func (r *referee) noteEnded() {
	m, c := r.model, r.command
	if !r.hasRules6() {
		return
	}
	if len(m.ended) == 4*m.perEntry { // a full table promises nothing
		clear(r.endedAt)
		return
	}
	waiters, _, _ := r.withHolder()
	for _, w := range waiters {
		granted := slices.ContainsFunc(r.outcomes, func(o Outcome) bool { return o.Result == Granted && o.Owner == w.Owner })
		retried := c.Op == JobRequest && c.Owner == w.Owner
		if !r.stillWaits(w) && !granted && !retried && !m.lapsed(w) {
			r.endedAt[w.Owner] = m.now
		}
	}
}

// checkEnded checks that none of those comes back within the length of a grace period, or in one that has begun by then.
func (r *referee) checkEnded() {
	m := r.model
	for number, at := range r.endedAt {
		if m.now >= at+gracePeriod && (m.now >= m.graceEnd || r.command.Op == Drain) {
			delete(r.endedAt, number)
		}
	}
	c := r.command
	at, ended := r.endedAt[c.Owner]
	if !ended || c.Op != JobRequest || c.Holder == noHolder {
		return
	}
	waits := first(m.waiters, func(w *Waiter) bool { return w.Op == JobRequest && w.Owner == c.Owner && w.Holder != noHolder }) != nil
	if waits || r.answer().Result == Granted {
		staysEnded.broken("%s brings back a waiter that has ended at %s", commandText(c), clockText(at))
	}
}
