package node

import (
	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// drain is the progress of a graceful shutdown.
type drain struct {
	started bool
	// handsOver: this node leads, or has led since the start of the drain.
	handsOver bool
	// handOverBy is how long it waits for a successor. 0: leadership is not offered yet.
	handOverBy consensus.MonotonicTime
	// logged is the ballot under which the table was last notified.
	logged consensus.Ballot
	// finished: every request has been answered or failed. Nothing more is proposed,
	// since any entry might grant a key to a waiter that has been rejected.
	finished bool
}

// Drain begins a graceful shutdown. The edges admit no more requests, those that they have
// admitted are answered, and then leadership is handed over. Output.Idle is set once the
// successor's first entry is applied and the waiters are redirected, or that has failed.
func (n *Node) Drain() {
	n.drain.started = true
	n.drain.handsOver = n.isLeader()
	n.logDrain()
}

// logDrain makes the table keep the places of clients that disconnect from now on.
func (n *Node) logDrain() {
	if d := &n.drain; d.started && !d.finished && n.isLeader() && d.logged != n.lead.ballot && n.extended() {
		d.logged = n.lead.ballot
		n.pending.add(lock.AppendDrain(nil))
	}
}

// finishDrain takes the shutdown as far as it can go in this round.
func (n *Node) finishDrain(out *Output) {
	if !n.drain.started || !n.drained() {
		return
	}
	if n.isLeader() { // without a successor
		n.stopProposing()
		if !n.inFlight() {
			n.failUndecided(&n.lead.term, exchange.NoEffect)
		}
		n.giveUp(&n.lead.term)
	}
	n.giveUpFormerTerms()
	n.drain.finished = true
	out.Idle = true
}

// drained reports whether there is nothing left that is worth waiting for.
func (n *Node) drained() bool {
	d := &n.drain
	d.handsOver = d.handsOver || n.isLeader()
	switch {
	case d.handOverBy == 0 && !n.edges.quiet():
		return false
	case n.isLeader() && n.isolated():
		return true
	case n.pending.queuedBytes() > 0, n.isLeader() && n.inFlight():
		return false
	}
	return (!d.handsOver || n.handedOver()) && !n.lead.answersLag()
}

// handedOver hands leadership over, and reports whether another node leads or none
// will in time. This node may be elected again meanwhile.
func (n *Node) handedOver() bool {
	if n.drain.handOverBy == 0 {
		n.drain.handOverBy = n.now + 2*n.cfg.Consensus.ElectionTimeout
	}
	late := n.now >= n.drain.handOverBy
	if n.isLeader() && !late && !n.core.TransferringLeadership() {
		n.core.TransferLeadership()
		n.coreOutput.Wake = n.now // the successor is asked in the next round
	}
	switch {
	case n.core.TransferringLeadership():
		return false
	case n.isLeader():
		return late || n.cfg.Consensus.Members == 1
	}
	return late || n.lead.leader != 0
}
