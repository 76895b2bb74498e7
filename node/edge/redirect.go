package edge

import (
	"slices"

	"ticketing/lock"
	"ticketing/node/exchange"
)

// In protocol version 2 a redirect or error names no request, and makes the client drop
// the connection with every answer that is still to come. So around a change of leader it
// is deferred, and then one frame stands for all requests that were not decided.

// refusal is why a request gets no decision. Of several, the greatest counts.
type refusal uint8

const (
	notRefused  refusal = iota
	notAdmitted         // by this edge
	noEffect            // says the sequencer
	unknown             // it may have taken effect, or may yet
)

// admits reports whether a request of c may go to the sequencer.
func (e *Edge) admits(c *Conn) bool {
	// A new waiter would hold up the redirect that requests of an earlier term may need.
	unsettled := e.view.Settling || c.deferred != notRefused || c.inflight > 0 && c.ballot != e.view.Ballot
	return e.leads() && !e.view.Draining && (!unsettled || c.codec.ErrorsNameRequest())
}

// redirect answers a request that this node does not decide, now or later.
func (e *Edge) redirect(c *Conn, id uint64, why refusal) {
	switch {
	case c.deferred != notRefused:
		c.deferred = max(c.deferred, why)
	case c.codec.ErrorsNameRequest(), why == notAdmitted && e.settled(c):
		e.sendRedirect(c, id, why)
	default:
		c.deferred, c.awaited = why, c.ballot
		if why == notAdmitted && c.ballot.Less(e.view.Oldest) {
			c.awaited = e.view.Oldest
		}
		e.deferred = append(e.deferred, c.id)
	}
}

// settled reports whether the client would lose nothing by dropping c.
func (e *Edge) settled(c *Conn) bool { return c.inflight == 0 && !e.view.Settling }

// outlived reports whether only later terms are unsettled than the one that c's redirect
// was deferred for. Waiting for those too might never end. A drain does end, and only
// then is there a successor to send the client to.
func (e *Edge) outlived(c *Conn) bool {
	return c.inflight == 0 && c.awaited.Less(e.view.Oldest) && !e.view.Draining
}

// sendDeferred sends the redirects that are due. An M ends its connection: this node may
// lead again, and must not carry out a request that has crossed the M.
func (e *Edge) sendDeferred() {
	e.deferred = slices.DeleteFunc(e.deferred, func(id lock.Conn) bool {
		c := e.find(id)
		if c == nil || !e.settled(c) && !e.outlived(c) {
			return c == nil
		}
		if e.sendRedirect(c, 0, c.deferred) == exchange.Moved {
			e.dismiss(c)
		}
		c.deferred = notRefused
		return true
	})
}

func (e *Edge) sendRedirect(c *Conn, id uint64, why refusal) (result lock.Result) {
	switch {
	case why == unknown:
		result = exchange.Unknown
	case e.KnowsLeader():
		result = exchange.Moved
	case why == notAdmitted && e.view.Draining:
		result = exchange.NotActive
	default:
		result = exchange.NoLeader
	}
	if result == exchange.Moved || result == exchange.NoLeader {
		e.up.Counts.Redirects++
	}
	e.refuse(c, id, result, nil)
	return result
}

// KnowsLeader reports whether there is a node to send clients to, which may be this one.
func (e *Edge) KnowsLeader() bool {
	return e.view.Leader != 0 && (e.view.Leader != e.view.Self || !e.view.Draining)
}

func (e *Edge) announceLeader(c *Conn) {
	if c.state != Dismissed {
		e.answer = exchange.Answer{Result: exchange.LeaderChanged}
		e.respond(c, &e.answer, nil)
	}
}

// Shutdown is for when the sequencer has drained. It dismisses the clients of protocol
// version 2, which repeat a request that crosses the close. Those of version 3 don't, so
// they are only pointed to the leader. It reports whether there are any.
func (e *Edge) Shutdown() (remaining bool) {
	e.eachConn(func(c *Conn) {
		if !c.codec.ErrorsNameRequest() {
			e.dismiss(c)
			return
		}
		remaining = true
		if e.KnowsLeader() {
			e.announceLeader(c)
		}
	})
	return remaining
}

// DismissAll ends the connections that Shutdown has left.
func (e *Edge) DismissAll() { e.eachConn(e.dismiss) }

func (e *Edge) dismiss(c *Conn) {
	if c.state == Open {
		c.state = Dismissed
		e.markDirty(c)
	}
}
