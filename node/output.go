package node

import (
	"ticketing/consensus"
	"ticketing/node/exchange"
)

// Output is the work of one round. Each EndRound reuses its slices.
// What the Writes and Sends point to stays unchanged for ever, but see Config.ReuseEntries.
type Output struct {
	Writes []consensus.Write
	Sends  []consensus.Send
	Reads  []consensus.ChunkRead
	// Redials are members that have stopped answering: close the connection to
	// each, if there is one, and dial again.
	Redials []consensus.NodeID
	// Hello says that Node.Hello has changed: send it on every connection to
	// another member.
	Hello bool
	// Members says that Node.List, Node.Contacts or Node.Retired has changed.
	Members bool
	// Copies are to be turned away: close their connections, with the Copy as the reason.
	Copies []consensus.Copy
	// Deliveries are by edge. They accumulate until the caller moves or delivers them.
	Deliveries []exchange.Delivery
	// Leader is who leads as far as this node knows; 0 means unknown.
	Leader consensus.NodeID
	// Applied are the entries whose effect is now in the table, in the order
	// of their slots.
	Applied []consensus.Chosen
	// Wake is when EndRound must be called though nothing happened; 0 is never.
	Wake consensus.MonotonicTime
	// Overloaded says that commands are queued. The caller should read its sockets between rounds, because a renewal
	// can go first only once it is read.
	Overloaded bool
	// Idle says that a draining node has nothing in flight and nothing unanswered.
	Idle bool
	// Err says that this program can't follow the log any further, since a newer one
	// has led. The node is of no more use then, and nor is the rest of its Outputs.
	Err error
}

func (o *Output) reset() {
	o.Writes = o.Writes[:0]
	o.Sends = o.Sends[:0]
	o.Reads = o.Reads[:0]
	o.Redials = o.Redials[:0]
	o.Hello = false
	o.Applied = o.Applied[:0]
	o.Wake = 0
	o.Idle = false
}
