package node

import (
	"cmp"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// drainPhase is how far the sequencer has got with its part of a graceful stop, which is step 4
// of the sequence in loop/drain.go. It only increases.
type drainPhase uint8

const (
	drainNotBegun drainPhase = iota
	// drainAnswering: the edges admit no more requests. The node answers those that it has,
	// and then hands leadership over if it leads.
	drainAnswering
	// drainFinished: every request is settled, that is, it has been answered or failed. Nothing
	// more is proposed, since any entry might grant a key to a waiter that has been sent away.
	drainFinished
)

// drain is the sequencer's state in a graceful stop.
type drain struct {
	phase drainPhase
	// hasLed says that this node has led at some time since the drain began, so that its
	// clients need a successor to go to. It is no phase: an election can set it in any.
	hasLed bool
	// handOverBy is when the node stops waiting for a successor. It is 0 until the node first
	// tries to hand over.
	handOverBy consensus.MonotonicTime
	// queuesUntil is when the node stops deciding queued commands. A backlog may take longer
	// than a stop is allowed, and nobody can renew a lease meanwhile. The rest is redirected.
	queuesUntil consensus.MonotonicTime
	// announcedUnder is the ballot of the last term in which logDrain has queued its command.
	// A node that is elected again must repeat the command, which may have been lost with the
	// earlier term.
	announcedUnder consensus.Ballot
}

func (d *drain) begun() bool    { return d.phase != drainNotBegun }
func (d *drain) finished() bool { return d.phase == drainFinished }

// handingOver reports whether redirects should wait, because there may soon be a successor
// to name in them.
func (d *drain) handingOver() bool { return d.phase == drainAnswering && d.hasLed }

// Drain begins a graceful stop. The edges admit no more requests, those that they have
// admitted are answered, and then leadership is handed over. Output.Idle is set once the
// successor's first entry is applied and the waiters are redirected, or that has failed.
func (n *Node) Drain() {
	n.drain.phase = max(n.drain.phase, drainAnswering)
	n.drain.hasLed, n.drain.queuesUntil = n.isLeader(), cmp.Or(n.drain.queuesUntil, n.now+drainQueuesMax)
	n.logDrain()
}

// logDrain tells the table, once in each term, that the leader is about to close its
// connections. Otherwise those disconnects would cost the waiters their positions. Only the
// extended rules have the command.
func (n *Node) logDrain() {
	d := &n.drain
	if d.phase == drainAnswering && n.isLeader() && d.announcedUnder != n.lead.ballot && n.extended() {
		d.announcedUnder = n.lead.ballot
		n.pending.add(lock.AppendDrain(nil))
	}
}

// finishDrain fails the remaining requests and sets out.Idle, if nothing is left that is worth
// waiting for. It is called in every round.
func (n *Node) finishDrain(out *Output) {
	if !n.drain.begun() || !n.drained() {
		return
	}
	if n.isLeader() { // it has found no successor, so nobody will serve its waiters
		n.stopProposing()
		if !n.inFlight() { // otherwise an entry may yet be chosen, and their outcome is unknown
			n.failUndecided(&n.lead.term, exchange.NoEffect)
		}
		n.giveUp(&n.lead.term)
	}
	n.giveUpFormerTerms()
	n.drain.phase = drainFinished
	out.Idle = len(n.abandoned) == 0
}

// drained reports whether there is nothing left that is worth waiting for. It begins the
// handover once all commands are decided.
func (n *Node) drained() bool {
	d := &n.drain
	d.hasLed = d.hasLed || n.isLeader()
	switch {
	case d.handOverBy == 0 && !n.edges.quiet():
		return false // an edge may still send a request, or release a grant that it cannot deliver
	case n.isLeader() && n.isolated():
		return true // no other member answers, so nothing can be decided or handed over
	case n.pending.unproposedBytes() > 0, n.servesQueues(), n.isLeader() && n.inFlight():
		return false // commands are still to be decided
	}
	return (!d.hasLed || n.handedOver()) && !n.lead.answersLag()
}

// handedOver hands leadership over, and reports whether another node leads or none will in
// time. If this node is elected again meanwhile, it tries again until handOverBy.
func (n *Node) handedOver() bool {
	if n.drain.handOverBy == 0 {
		n.drain.handOverBy = n.now + 2*n.cfg.Consensus.ElectionTimeout
	}
	late := n.now >= n.drain.handOverBy
	if n.isLeader() && !late && n.list.Voters() > 1 && !n.core.TransferringLeadership() {
		n.core.TransferLeadership()
		n.coreOutput.Wake = n.now // the successor is asked in the next round
	}
	switch {
	case n.core.TransferringLeadership():
		return false
	case n.isLeader():
		return late || n.list.Voters() == 1
	}
	return late || n.lead.leader != 0
}
