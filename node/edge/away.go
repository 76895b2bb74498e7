package edge

import (
	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// A waiter outlives its connection
//
// A client repeats its acquires on another connection when one breaks, and a retry inherits the position of its earlier
// try. But the disconnect would have taken that try out of its queues by then. So the edge logs the disconnect AwayTime
// late, as a slow network might. The table needs no rule for that.
//
// Meanwhile the connection is away. The edge keeps only its number, and treats its answers like those of any closed
// connection. So it releases each grant at once, and the waiter is passed: the client may just as well be dead.
//
// How the connection has ended makes no difference, because a proxy turns a reset into an orderly close.

// AwayTime covers a client that only waits and whose packets are lost. Its server's kernel gives up on the connection
// after 15 s, and its retry arrives after a little over 16 s.
const AwayTime consensus.MonotonicTime = 3e9

// awayConn is a connection that has ended, and whose disconnect is not submitted yet.
type awayConn struct {
	id    lock.Conn
	until consensus.MonotonicTime
}

// disconnect submits the disconnect of c, or leaves that to CloseAway.
func (e *Edge) disconnect(c *Conn, now consensus.MonotonicTime) {
	until := now + AwayTime
	if e.awaitsReturn(c) && e.mustKeepPositions(until) {
		e.away = append(e.away, awayConn{c.id, until})
	} else {
		e.submitDisconnect(c.id, false)
	}
}

func (e *Edge) awaitsReturn(c *Conn) bool {
	switch {
	case !c.hasNumberedAcquire, c.inflight == 0:
		return false // nothing could be inherited
	case c.id&lock.GatewayConn != 0:
		return false // it carries the waiters of all HTTP callers, whose calls have ended if its member has died
	case e.view.ReleaseOnDisconnect:
		return false // the delay would also keep a dead holder's locks
	}
	// A dismissed client comes back, as with a new secret. In the other states the server wants to be rid of its requests.
	return c.state == Open || c.state == Dismissed
}

// mustKeepPositions reports whether it is up to the edge to keep positions until that time. Around a change of leader,
// a disconnect only detaches the waiters. That is better for them, because a detached waiter is not passed for good.
func (e *Edge) mustKeepPositions(until consensus.MonotonicTime) bool {
	return e.Serves() && until > e.view.GraceEnd
}

// CloseAway submits the disconnects of the connections that have been away for AwayTime. It returns when to call it again, or 0.
func (e *Edge) CloseAway(now consensus.MonotonicTime) (next consensus.MonotonicTime) {
	for len(e.away) > 0 {
		if until := e.away[0].until; now < until {
			return until
		}
		e.submitDisconnect(e.away[0].id, true)
		e.away = e.away[1:]
	}
	return 0
}

// closeAwayEarly hands the positions over to the table, once that can keep them.
func (e *Edge) closeAwayEarly() {
	for len(e.away) > 0 && !e.mustKeepPositions(e.away[0].until) {
		if e.leads() {
			e.submitDisconnect(e.away[0].id, false)
		}
		e.away = e.away[1:]
	}
}

func (e *Edge) submitDisconnect(id lock.Conn, late bool) {
	last := exchange.Origin{Ballot: e.view.Ballot, Conn: id, Disconnect: true, Late: late}
	e.submission.Extend(last, lock.AppendDisconnect(e.submission.Commands, id))
}
