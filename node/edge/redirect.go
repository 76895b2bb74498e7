package edge

import (
	"slices"

	"ticketing/lock"
	"ticketing/node/exchange"
)

// In wire 2, a redirect or an error does not say which request it answers. The client reacts
// by dropping the connection, and loses every answer that is still to come, grants included.
// So around a change of leader the edge defers such a frame until the other answers have been
// sent. Then one frame stands for all the requests that were not decided.
//
// A redirect (the frame M) tells the client that none of its open requests has had an effect, and
// it repeats them elsewhere. So a redirect ends the connection. Otherwise this node might become the
// leader, and carry out a request that was already on its way. The exception is a redirect that is the
// immediate answer to a probe: clients probe the followers to which they keep spare connections.

// refusal is why a request gets no decision from this node. When one frame stands for several
// requests, it gives the greatest of their refusals, which promises the client the least.
type refusal uint8

const (
	notRefused  refusal = iota
	notAdmitted         // the edge has not passed it to the sequencer
	noEffect            // the sequencer has had it, and knows that it will never take effect
	unknown             // it may have taken effect, or may yet
)

// admits reports whether a request of c may go to the sequencer.
func (e *Edge) admits(c *Conn) bool {
	// In wire 2, a redirect waits for all requests in flight. If c may be owed one for requests
	// of an earlier term, a new request that waits for its key would hold that up.
	mayOweRedirect := e.view.Settling || c.deferred != notRefused || c.inflight > 0 && c.ballot != e.view.Ballot
	return e.leads() && !e.view.Draining && (!mayOweRedirect || c.codec.ErrorsNameRequest())
}

// redirect answers a request that this node does not decide. In wire 2 the answer may have to
// wait for sendDeferred.
func (e *Edge) redirect(c *Conn, id uint64, why refusal) {
	e.countAnswer(c, id, false)
	switch {
	case c.deferred != notRefused:
		c.deferred = max(c.deferred, why)
	case c.codec.ErrorsNameRequest():
		e.sendRedirect(c, id, why)
	case why == notAdmitted && e.settled(c):
		if e.sendRedirect(c, id, why) == exchange.Moved && !c.probed {
			e.dismiss(c)
		}
	default:
		c.deferred, c.awaited = why, c.ballot
		if why == notAdmitted && c.ballot.Less(e.view.Oldest) {
			c.awaited = e.view.Oldest
		}
		e.deferred = append(e.deferred, c.id)
	}
}

// noteUnknown records that the answer for token is left out. Wire 3 leaves none out, since its errors name their request.
func (c *Conn) noteUnknown(token uint64) {
	if c.codec.ErrorsNameRequest() {
		return
	}
	if c.unknownTokens == nil {
		c.unknownTokens = map[uint64]bool{}
	}
	c.unknownTokens[token] = true
}

// followsUnknown reports whether the client would take a for an answer that was left out.
func (c *Conn) followsUnknown(a *exchange.Answer) bool {
	switch a.Result {
	case lock.Released, lock.Kept, lock.NotHeld, lock.Mismatch:
		return c.unknownTokens[a.Token]
	}
	return false
}

// settled reports whether c is owed no more decisions: it has no request in flight, and the
// node is not in the middle of a change of leader. Its client then loses nothing by dropping
// it.
func (e *Edge) settled(c *Conn) bool { return c.inflight == 0 && !e.view.Settling }

// outlived reports whether the term that c's redirect waits for is settled, although a later
// term is not. If leadership keeps changing, waiting for the later ones too might never end.
// During a drain the redirect waits all the same: a drain does end, and only then is there a
// successor to send the client to.
func (e *Edge) outlived(c *Conn) bool {
	return c.inflight == 0 && c.awaited.Less(e.view.Oldest) && !e.view.Draining
}

// sendDeferred sends the deferred redirects that are due.
func (e *Edge) sendDeferred() {
	e.deferred = slices.DeleteFunc(e.deferred, func(id lock.Conn) bool {
		c := e.find(id)
		if c == nil {
			return true
		}
		if !e.settled(c) && !e.outlived(c) {
			return false
		}
		if e.sendRedirect(c, 0, c.deferred) == exchange.Moved {
			e.dismiss(c)
		}
		c.deferred, c.unknownTokens = notRefused, nil
		c.probes, c.watches = 0, 0 // nothing is in flight, and the failure of a request does not say what it was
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
		e.submission.Counts.Redirects++
	}
	if _, gateway := c.codec.(Gateway); result == exchange.Moved && !gateway { // a gateway knows every member
		e.countSentToLeader(c)
	}
	e.refuse(c, id, result, nil)
	return result
}

func (c *Conn) noteTurnedAway(isProbe bool) {
	c.reprobed = c.probed && isProbe
	c.probed = isProbe
}

func (e *Edge) countSentToLeader(c *Conn) {
	e.submission.Counts.SentToLeader++
	e.submission.LastSentToLeader = c.client.Address
	if !c.probed { // healthy clients probe the followers to which they keep spare connections
		e.submission.AddRedirected(c.client.Address)
	} else if c.reprobed {
		e.submission.AddRepeatedProbes(c.client.Address)
	}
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

// Shutdown is called when a stopping sequencer has given its last answer. It dismisses the
// wire 2 clients, which repeat a request that crosses the close. Wire 3 clients do not, so it
// only tells them who leads. It reports whether there are any of those.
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
