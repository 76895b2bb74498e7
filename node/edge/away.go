package edge

import (
	"time"

	"ticketing/consensus"
	"ticketing/lock"
)

// A waiter outlives its connection
//
// A client repeats its acquires on another connection when one breaks, and a retry inherits the position of its earlier
// try. But the disconnect would have taken that try out of its queues by then. So the edge logs the disconnect AwayTime
// late, as a slow network might. The table needs no rule for that.
//
// Meanwhile the connection is away. Its client may just as well be dead, so no key waits for it: the edge releases
// each of its grants at once, and the waiter is passed.
//
// How the connection has ended makes no difference, because a proxy turns a reset into an orderly close.

// AwayTime covers a client that only waits and whose packets are lost. Its server's kernel gives up on the connection
// after 15 s, and its retry arrives after a little over 16 s.
const AwayTime = 3 * time.Second

// Leave removes a connection that has ended at the time now. The frontend hears no more of it. It is Close, except that
// the waiters of a client that repeats its acquires keep their positions for AwayTime.
func (e *Edge) Leave(c *Conn, now consensus.MonotonicTime) {
	if !e.awaitsReturn(c) {
		e.Close(c)
		return
	}
	c.awayUntil = now + consensus.MonotonicTime(AwayTime)
	c.dirty = false
	c.Context = nil
	e.away = append(e.away, c)
	e.submission.Counts.Conns--
	e.discardOutput(c)
}

func (e *Edge) awaitsReturn(c *Conn) bool {
	switch {
	case !c.hasNumberedAcquire, c.inflight == 0:
		return false // nothing could be inherited
	case c.id&lock.GatewayConn != 0:
		return false // it carries the waiters of all HTTP callers, whose calls have ended if its member has died
	case c.state != Open:
		return false // the edge itself has ended it, perhaps to be rid of its requests
	}
	// Under --release-on-disconnect, the delay would also keep a dead holder's locks.
	return e.Serves() && !e.view.ReleaseOnDisconnect
}

func (c *Conn) isAway() bool { return c.awayUntil != 0 }

// discardOutput is for answers that no client will read.
func (e *Edge) discardOutput(c *Conn) {
	if e.leads() {
		c.undelivered.each(e.releaseUndelivered)
	}
	c.out, c.undelivered = nil, nil
}

// CloseAway closes the connections that have been away for AwayTime. It returns when to call it again, or 0.
func (e *Edge) CloseAway(now consensus.MonotonicTime) (next consensus.MonotonicTime) {
	for len(e.away) > 0 {
		if until := e.away[0].awayUntil; now < until {
			return until
		}
		e.closeOldestAway()
	}
	return 0
}

// closeAwayUnlessServing keeps a leader that stops from waiting for clients that are gone. A change of leader keeps
// their positions anyway.
func (e *Edge) closeAwayUnlessServing() {
	for len(e.away) > 0 && !e.Serves() {
		e.closeOldestAway()
	}
}

func (e *Edge) closeOldestAway() {
	c := e.away[0]
	e.away[0] = nil
	e.away = e.away[1:]
	e.remove(c)
}
