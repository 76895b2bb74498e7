package sim

import (
	"slices"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/lock/lockmodel"
	"ticketing/node"
	"ticketing/node/exchange"
)

// lateAnswerMax is how old a proposal may be for a deposed leader to answer it, and how
// long that node may wait for its successor's first entry.
const lateAnswerMax = second

// alwaysDeposed follows the answers that one process owes, from its log to its edges. A
// confirmed leader sends them at once. A deposed one sends only those that are fresh, and
// reports an unknown outcome only where it can't know better.
type alwaysDeposed struct {
	terms []*leaderTerm // that may still have open requests
	owed  []owedAnswer  // in log order
}

type leaderTerm struct {
	ballot     consensus.Ballot
	giveUpAt   consensus.MonotonicTime // 0 while it lasts
	superseded bool                    // the process has applied a later leader's first entry
	inherited  bool                    // while it followed that very leader
	overslept  bool                    // another leader took over while the process was paused
}

type owedAnswer struct {
	lockmodel.Outcome
	term *leaderTerm
	slot consensus.Slot
}

// term returns nil unless the process may have open requests under b.
func (a *alwaysDeposed) term(b consensus.Ballot) *leaderTerm {
	for _, t := range a.terms {
		if t.ballot == b {
			return t
		}
	}
	return nil
}

// settling reports whether a term has ended and may still have open requests.
func (a *alwaysDeposed) settling() bool { return len(a.terms) > 0 && a.terms[0].giveUpAt != 0 }

// changed is called before h.term becomes next.
func (a *alwaysDeposed) changed(h *host, next consensus.Ballot) {
	if t := a.term(h.term); t != nil {
		t.giveUpAt = h.clock.read(h.sim.now) + consensus.MonotonicTime(lateAnswerMax)
	}
	if next != (consensus.Ballot{}) {
		a.terms = append(a.terms, &leaderTerm{ballot: next})
	}
}

func (a *alwaysDeposed) resumed(h *host, pause Time) {
	if t := a.term(h.term); t != nil && pause > lateAnswerMax && h.term.Less(h.sim.checks.counts.term) {
		t.overslept = true
		h.sim.checks.stats.Overslept++
	}
}

// applied takes an effective entry and its outcomes.
func (a *alwaysDeposed) applied(h *host, e *consensus.Chosen, outcomes []lockmodel.Outcome) {
	for _, t := range a.terms {
		if !t.superseded && t.ballot.Less(e.Origin) {
			t.superseded, t.inherited = true, h.node.Consensus().Ballot == e.Origin
		}
		for _, o := range outcomes {
			if t.ballot == e.Origin && o.Conn != 0 {
				a.owed = append(a.owed, owedAnswer{o, t, e.Slot})
			}
		}
	}
}

// flushed checks the answers of a round. installed says that it has restored a snapshot.
func (a *alwaysDeposed) flushed(h *host, out *node.Output, installed bool) {
	now := h.clock.read(h.sim.now)
	givenUp := func(t *leaderTerm) bool { return out.Idle || t.giveUpAt != 0 && (installed || now >= t.giveUpAt) }
	for i := range out.Deliveries {
		for _, answer := range out.Deliveries[i].Answers {
			if answer.Result == exchange.Unknown {
				a.unknown(h, answer, slices.ContainsFunc(a.terms, givenUp))
			} else if answer.Result < exchange.Unknown || answer.Result == exchange.Refused || answer.Result == exchange.Receipted {
				a.decided(h, answer)
			}
		}
	}
	a.owed = slices.DeleteFunc(a.owed, func(o owedAnswer) bool {
		if o.term.ballot == h.term && h.node.Serving() {
			o.expect(h) // alwaysReplay will miss it
			return true
		}
		return givenUp(o.term)
	})
	a.terms = slices.DeleteFunc(a.terms, func(t *leaderTerm) bool {
		return givenUp(t) || t.superseded && !slices.ContainsFunc(a.owed, func(o owedAnswer) bool { return o.term == t })
	})
}

// take removes the first answer that is owed to conn, in the term that owes one to id.
func (a *alwaysDeposed) take(conn lock.Conn, id uint64) (o owedAnswer, found bool) {
	i := slices.IndexFunc(a.owed, func(o owedAnswer) bool { return o.Conn == uint64(conn) && o.Owner == id })
	if i < 0 {
		return o, false
	}
	t := a.owed[i].term
	i = slices.IndexFunc(a.owed, func(o owedAnswer) bool { return o.Conn == uint64(conn) && o.term == t })
	o = a.owed[i]
	copy(a.owed[1:], a.owed[:i])
	a.owed = a.owed[1:]
	return o, true
}

// decided leaves it to alwaysReplay whether the answer is the right one.
func (a *alwaysDeposed) decided(h *host, answer exchange.Answer) {
	o, found := a.take(answer.Conn, answer.ID)
	if !found {
		return
	}
	sim := h.sim
	if s := h.conns[answer.Conn]; s.matched.admit(s, &o.Outcome) {
		o.expect(h)
	}
	sim.checks.log.answering(sim, h, o.slot)
	if sim.checks.log.slot(o.slot).chosen.Kind == consensus.KindCommands { // other entries carry no requests
		sim.checks.clock.answered(o.slot)
	}
	if o.term.giveUpAt == 0 && !o.term.overslept {
		return
	}
	sim.checks.stats.LateAnswers++
	if age := o.age(sim); age.Seconds()*(1-sim.params.Drift) > lateAnswerMax.Seconds() {
		checkDeposed.failf("%v is deposed, but answered %v, %.3f s after proposing slot %d", h, o.request(h), age.Seconds(), o.slot)
	}
	if !o.promisesLease() {
		return
	}
	sim.checks.stats.LateGrants++
	if !o.term.inherited { // see "Log time" in docs/internals/CONSENSUS.md
		checkDeposed.failf("%v is deposed, but granted %v before its successor had confirmed the entry", h, o.request(h))
	}
	if o.Result == lockmodel.Granted && !o.stillHeld(h) {
		checkDeposed.failf("%v is deposed, but granted %v although its table shows that the lock has ended", h, o.request(h))
	}
}

func (a *alwaysDeposed) unknown(h *host, answer exchange.Answer, givingUp bool) {
	sim, s := h.sim, h.conns[answer.Conn]
	sim.checks.handedOver.leftOpen(s)
	if o, found := a.take(answer.Conn, answer.ID); found && o.term.giveUpAt != 0 && o.stale(h) {
		sim.checks.stats.StaleAnswers++
		s.matched.suppress(s, &o.Outcome)
		return
	}
	if s.sentInspect(answer.ID) {
		return // it is in no entry, so its age is not known here
	}
	if !givingUp {
		checkDeposed.failf("%v reported an unknown outcome to c%d, although the log shows it or still may in time", h, s.client.id)
	}
}

// expect makes the answer due when the edge gets its next Delivery.
func (o *owedAnswer) expect(h *host) {
	down := &h.edges[exchange.EdgeOf(lock.Conn(o.Conn))].down
	down.due = append(down.due, dueAnswer{Outcome: o.Outcome})
}

func (o *owedAnswer) age(sim *Simulation) Time {
	return sim.now - sim.checks.clock.stampedAt[stampKey{o.term.ballot, o.slot}]
}

func (o *owedAnswer) promisesLease() bool {
	return o.Result == lockmodel.Granted || o.Result == lockmodel.Kept || o.Delayed
}

// stale reports whether a deposed leader may suppress the answer. A replacement carries the
// time of the round before it, so after a pause its proposer takes it for older than it is.
func (o *owedAnswer) stale(h *host) bool {
	return o.age(h.sim).Seconds()*(1+h.sim.params.Drift) >= lateAnswerMax.Seconds() ||
		h.sim.checks.log.slot(o.slot).chosen.Kind == consensus.KindReplace ||
		o.promisesLease() && (!o.stillHeld(h) || o.term.superseded && !o.term.inherited)
}

func (o *owedAnswer) stillHeld(h *host) bool {
	l, held := h.node.FindToken(o.Key, o.Token)
	return held && l.Deadline > h.node.LogTime()
}

func (o *owedAnswer) request(h *host) *op {
	s := h.conns[lock.Conn(o.Conn)]
	return s.requestOf(s.replyFor(&o.Outcome))
}
