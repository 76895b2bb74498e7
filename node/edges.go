package node

import (
	"fmt"

	"ticketing/lock"
	"ticketing/node/exchange"
)

// edges is the sequencer's side of its edges.
type edges struct {
	view     *exchange.View      // the last one published
	downs    []exchange.Delivery // by edge
	progress []edgeProgress      // likewise
	marks    []mark              // oldest first
	conns    int
}

type edgeProgress struct {
	sent, answered uint64 // answers; the edge reports the latter only while draining
	draining       bool
}

// mark is a connection that waits for the commands before a position to be settled.
type mark struct {
	conn     lock.Conn
	position uint64
}

func (e *edges) send(o *lock.Outcome) {
	i := exchange.EdgeOf(o.Conn)
	e.downs[i].Add(o)
	e.progress[i].sent++
}

// quiet reports whether all edges have stopped admitting requests, and have had the
// chance to release every grant that they could not deliver.
func (e *edges) quiet() bool {
	for _, p := range e.progress {
		if !p.draining || p.answered < p.sent {
			return false
		}
	}
	return true
}

// AddEdge returns the index for a new edge, counting from 0.
func (n *Node) AddEdge() int {
	e := &n.edges
	if len(e.downs) == exchange.EdgesMax {
		panic(fmt.Sprintf("BUG: more than %d edges", exchange.EdgesMax))
	}
	e.downs = append(e.downs, exchange.Delivery{View: e.view})
	e.progress = append(e.progress, edgeProgress{})
	return len(e.downs) - 1
}

// Submit handles what an edge has sent, and empties up.
func (n *Node) Submit(edge int, up *exchange.Submission) {
	rest := up.Commands
	for _, b := range up.Batches {
		if b.Ballot == n.lead.ballot && !n.drain.finished {
			n.pending.add(rest[:b.Bytes])
		} else {
			n.failRequests(rest[:b.Bytes], exchange.NoEffect)
		}
		rest = rest[b.Bytes:]
	}
	for _, c := range up.Marks {
		n.edges.marks = append(n.edges.marks, mark{c, n.pending.added})
	}
	if p := &n.edges.progress[edge]; up.Draining {
		p.draining, p.answered = true, up.Answered
	}
	n.edges.conns += up.Counts.Conns
	n.stats.Busy += up.Counts.Busy
	n.stats.Redirects += up.Counts.Redirects
	n.stats.GivenBack += up.Counts.GivenBack
	up.Reset()
}

// publish completes the Deliveries of this round.
func (n *Node) publish(out *Output) {
	e := &n.edges
	for len(e.marks) > 0 && e.marks[0].position <= n.pending.settled && !n.lead.answersLag() {
		e.send(&lock.Outcome{Conn: e.marks[0].conn, Result: exchange.Settled})
		e.marks = e.marks[1:]
	}
	if view := n.view(); e.view == nil || view != *e.view {
		changed := view // only this copy is allocated
		e.view = &changed
		for i := range e.downs {
			e.downs[i].View = e.view
		}
	}
	out.Deliveries = e.downs
}

func (n *Node) view() exchange.View {
	v := exchange.View{
		Ballot:      n.lead.ballot,
		Settling:    len(n.lead.former) > 0 || n.drain.handsOver && !n.drain.finished,
		Oldest:      n.lead.oldestBallot(),
		Draining:    n.drain.started,
		Full:        n.pending.queuedBytes() >= pendingBytesMax,
		Extended:    n.extended(),
		Self:        n.cfg.Consensus.Node,
		MaxInflight: n.cfg.MaxInflight,
	}
	if id := n.lead.leader; id != 0 && int(id) <= len(n.cfg.Addresses) {
		v.Leader, v.LeaderAddress = id, n.cfg.Addresses[id-1]
	}
	return v
}
