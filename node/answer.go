package node

import (
	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// router takes the table's outcomes for one entry, and sends, withholds or drops each.
type router struct {
	node     *Node
	term     *term // the one that proposed the entry; nil if no client of this node waits for it
	stamp    consensus.LogTime
	withhold bool
}

// routerFor prepares for the outcomes of e. They are withheld unless a majority has lately
// confirmed this leader: one that wakes from a pause may choose an entry with old votes from its
// sockets, long after it was deposed. They are also withheld while earlier answers are, since a
// client may count a lease from the answer before its grant.
func (n *Node) routerFor(e *consensus.Chosen) *router {
	r := &n.lead.router
	*r = router{node: n, term: n.lead.termOf(e.Origin), stamp: e.Stamp}
	if t := r.term; t != nil {
		t.decided(e.Slot)
		r.withhold = n.lead.answersLag() || !n.core.Leading()
	}
	return r
}

// Outcome addresses an answer to the edge of its connection.
func (r *router) Outcome(o *lock.Outcome) {
	switch {
	case r.term == nil || o.Conn == 0: // no client of this node waits for it
	case r.withhold:
		r.term.withhold(o, r.stamp)
	default:
		r.node.answer(o)
	}
}

func (n *Node) answer(o *lock.Outcome) {
	n.stats.answered(o)
	if o.Result == lock.Kept {
		n.noteRenewed(o.Conn)
	}
	n.edges.send(o)
}

// answerUnlogged refuses an acquire that will never be in the log. The answer may pass earlier ones of its
// connection. That is safe, because no client counts a lease from a refusal (see term.go).
func (n *Node) answerUnlogged(r *lock.Sent, result lock.Result) {
	n.answer(&lock.Outcome{Result: result, Conn: r.Conn, Owner: r.Number, Key: r.FirstKey, Keys: r.Keys})
}

// fail answers a request with exchange.Unknown or exchange.NoEffect.
func (n *Node) fail(c lock.Conn, owner uint64, keys int, result lock.Result) {
	n.edges.send(&lock.Outcome{Result: result, Conn: c, Owner: owner, Keys: keys})
}

// failWithheld answers Unknown in place of an outcome. The edge needs its token: see edge.Conn.unknownTokens.
func (n *Node) failWithheld(o *lock.Outcome) {
	n.edges.send(&lock.Outcome{Result: exchange.Unknown, Conn: o.Conn, Owner: o.Owner, Keys: o.Keys, Token: o.Token})
}

// failRequests fails those of the commands that a client waits for.
func (n *Node) failRequests(commands []byte, result lock.Result) {
	for r := range lock.Commands(commands) {
		if r.Answered {
			n.fail(r.Conn, r.Number, r.Keys, result)
		}
	}
}
