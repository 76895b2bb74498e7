package node

import "ticketing/node/exchange"

// A leader that stops proposing owes an answer to each queued request, and there may be millions. Answering them all in
// one round would double its memory and delay its heartbeats. So each round answers about entryBytes of them, in the order
// in which they would have been served. Holders and light clients are then the first to be sent to the next leader.

// abandonQueues sets the queues aside, so that their commands are answered but never proposed.
func (n *Node) abandonQueues() {
	n.queues.resume()
	if !n.queues.empty() {
		n.abandoned = append(n.abandoned, n.queues)
	}
	n.queues = newQueues()
	n.failAbandoned()
}

// failAbandoned answers the next slice of abandoned requests with NoEffect.
func (n *Node) failAbandoned() {
	for bytes := 0; len(n.abandoned) > 0 && bytes < entryBytes; {
		q := n.abandoned[0]
		r := q.root.next()
		bytes += len(r.commands)
		n.failRequests(r.commands, exchange.NoEffect)
		q.endTurn(r, nil)
		if r.conn.runs == 0 && r.conn.marked {
			n.mark(r.Conn)
		}
		if q.empty() {
			n.abandoned[0], n.abandoned = nil, n.abandoned[1:]
		}
	}
}
