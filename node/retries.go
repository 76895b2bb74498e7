package node

import (
	"slices"

	"ticketing/lock"
	"ticketing/node/exchange"
)

// An edge submits the disconnect of a waiting client late, so that its retries can inherit their positions (edge/away.go).
// Under overload, a retry that has come in time may still be queued by then. The disconnect would overtake it, so it is
// held back until the retry has left the queues.

// retries says for which connections a retry of a waiter is queued.
type retries struct {
	last     map[lock.Conn]*run // by the connection of the earlier tries: the last run with such a retry
	heldBack []lock.Conn        // the connections whose disconnects wait for that run
}

// noteRetries is called when the commands of b have been queued.
func (n *Node) noteRetries(b *exchange.Batch, commands []byte) {
	q := n.queues
	r := q.queuesOf(q.conns[b.Conn], b.Name).others.lastRun() // no acquire of b is behind it
	for s := range lock.Commands(commands) {
		if c := n.table.ConnOfEarlierTry(s); c != 0 && c != b.Conn && q.retries.last[c] != r {
			q.retries.last[c] = r
			r.retriesOf = append(r.retriesOf, c)
		}
	}
}

// forget is called when r leaves its queue, or loses its acquires.
func (rs *retries) forget(r *run) {
	for _, c := range r.retriesOf {
		if rs.last[c] == r {
			delete(rs.last, c)
		}
	}
}

// holdBack reports whether the disconnect of c must wait for a retry. resumeDisconnects then sees to it.
func (rs *retries) holdBack(c lock.Conn) bool {
	if rs.last[c] == nil {
		return false
	}
	rs.heldBack = append(rs.heldBack, c)
	return true
}

// resumeDisconnects goes on with the disconnects whose retries have left the queues.
func (n *Node) resumeDisconnects() {
	rs := &n.queues.retries
	rs.heldBack = slices.DeleteFunc(rs.heldBack, func(c lock.Conn) bool {
		if rs.last[c] != nil {
			return false
		}
		n.disconnect(c)
		return true
	})
}
