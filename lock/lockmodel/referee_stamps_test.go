package lockmodel

import (
	"cmp"
	"math"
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

// turn is a position among all waiters.
type turn struct {
	at    uint64 // when the job has arrived
	order uint64 // among those of that time
}

func (t turn) compare(other turn) int {
	return cmp.Or(cmp.Compare(t.at, other.at), cmp.Compare(t.order, other.order))
}

// noteArrivals gives a new waiter the turn of the one that it continues, or else its own.
func (r *referee) noteArrivals() {
	for _, w := range r.model.waiters {
		if _, known := r.arrived[w.Arrival]; known {
			continue
		}
		r.arrived[w.Arrival] = turn{r.arrivedAt(), w.Arrival}
		if a := r.returning(); a != nil {
			if former := a.resumed(r.arrivedAt(), w.Arrival); !a.unsure || former == (turn{w.Since, w.tieBreak}) {
				r.arrived[w.Arrival] = former
			}
		}
	}
}

// inTurn returns waiters in the order in which they are to be served.
func (r *referee) inTurn(waiters []*Waiter) []*Waiter {
	return slices.SortedStableFunc(slices.Values(waiters), func(a, b *Waiter) int { return r.arrived[a.Arrival].compare(r.arrived[b.Arrival]) })
}

// comesBefore reports whether the grant o is for the command, whose job has arrived before that of w.
func (r *referee) comesBefore(o Outcome, w *Waiter) bool {
	a, other := r.returning(), r.arrived[w.Arrival]
	byReturn := a != nil && a.resumed(r.arrivedAt(), math.MaxUint64).compare(other) < 0
	byStamp := r.command.Stamp != 0 && r.arrivedAt() < other.at
	return r.command.Owner == o.Owner && (byReturn || byStamp)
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
		if !r.stillWaits(w) && !granted && !retried && !m.lapsed(w) && !r.mayHaveMissedTurn(w) {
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
