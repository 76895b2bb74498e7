package node

import (
	"bytes"
	"slices"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// term is what this node owes the clients that it admitted under one ballot. It outlives
// the leadership: the log goes on to show what became of their requests.
type term struct {
	ballot consensus.Ballot
	phase  termPhase
	// clockOffset turns the stamp of one of its entries into the time of the proposal.
	clockOffset consensus.MonotonicTime
	// withheld are answers, in log order, from while another node may have been leading.
	withheld []withheldAnswer

	// Set when the leadership ends.
	undecided []proposal
	giveUpAt  consensus.MonotonicTime
	// inherited: the next leader has chosen its first entry itself, so its log time
	// continues from this term's entries. Otherwise their leases might end early; see
	// "Log time" in docs/internals/CONSENSUS.md.
	inherited bool
}

// termPhase is where the applied log stands in relation to a term.
type termPhase uint8

const (
	termAhead      termPhase = iota // its first entry is not applied yet
	termInEffect                    // the attached waiters in the table are its clients
	termSuperseded                  // no more of its entries can take effect
)

type withheldAnswer struct {
	lock.Outcome
	proposedAt consensus.MonotonicTime
}

func (t *term) withhold(o *lock.Outcome, stamp consensus.LogTime) {
	a := withheldAnswer{*o, consensus.MonotonicTime(stamp) + t.clockOffset}
	a.Key = bytes.Clone(o.Key)
	t.withheld = append(t.withheld, a)
}

func (t *term) decided(slot consensus.Slot) {
	t.undecided = slices.DeleteFunc(t.undecided, func(p proposal) bool { return p.slot == slot })
}

// advanceTerms must be called before the table gets the first entry of a leader.
func (n *Node) advanceTerms(ballot consensus.Ballot) {
	for _, t := range n.lead.former {
		if t.ballot.Less(ballot) && t.phase != termSuperseded {
			t.inherited = n.core.State().Ballot == ballot
			n.failUndecided(t, exchange.NoEffect)
		}
	}
	if t := n.lead.termOf(ballot); t != nil {
		t.phase = termInEffect
	}
}

// failUndecided answers the requests of t that are in an entry not yet applied, or
// waiting in the table.
func (n *Node) failUndecided(t *term, result lock.Result) {
	for _, p := range t.undecided {
		n.failRequests(p.payload, result)
	}
	if t.phase == termInEffect {
		n.table.EachWaiting(func(c lock.Conn, owner uint64, keys int) { n.fail(c, owner, keys, result) })
	}
	t.undecided, t.phase = nil, termSuperseded
}

// settleTerms sends the withheld answers that are now safe, in log order, and drops the
// former terms that owe nothing more or have run out of time.
func (n *Node) settleTerms() {
	blocked := false // by an answer of an earlier term
	n.lead.former = slices.DeleteFunc(n.lead.former, func(t *term) bool {
		if !blocked {
			n.answerLate(t)
		}
		if n.now >= t.giveUpAt {
			n.giveUp(t)
		}
		blocked = blocked || len(t.withheld) > 0
		return t.phase == termSuperseded && len(t.withheld) == 0
	})
	if t := &n.lead.term; len(t.withheld) > 0 && !blocked && n.core.Leading() {
		for i := range t.withheld {
			n.answer(&t.withheld[i].Outcome)
		}
		t.withheld = nil
	}
}

// answerLate sends the answers of a former term, up to the first lease that can't be
// checked yet. A node that was frozen must not hand out a lease that has ended meanwhile.
func (n *Node) answerLate(t *term) {
	for ; len(t.withheld) > 0; t.withheld = t.withheld[1:] {
		a := &t.withheld[0]
		valid := n.now <= a.proposedAt+lateAnswerMax
		if valid && (a.Result == lock.Granted || a.Result == lock.Kept) {
			if t.phase != termSuperseded || !n.core.CaughtUp() {
				return
			}
			valid = t.inherited
		}
		if valid && a.Result == lock.Granted {
			valid = n.stillHeld(&a.Outcome)
		}
		if valid {
			n.answer(&a.Outcome)
		} else {
			n.fail(a.Conn, a.Owner, a.Keys, exchange.Unknown)
		}
	}
}

func (n *Node) stillHeld(grant *lock.Outcome) bool {
	info, held := n.table.FindToken(string(grant.Key), grant.Token)
	return held && info.Deadline > n.LogTime()
}

// giveUp answers all that t still owes as unknown.
func (n *Node) giveUp(t *term) {
	for _, a := range t.withheld {
		n.fail(a.Conn, a.Owner, a.Keys, exchange.Unknown)
	}
	t.withheld = nil
	n.failUndecided(t, exchange.Unknown)
}

func (n *Node) giveUpFormerTerms() {
	for _, t := range n.lead.former {
		n.giveUp(t)
	}
	n.lead.former = nil
}
