package lock

import (
	"cmp"

	"ticketing/lock/internal/container"
)

// connWaiters is the attached waiters of each connection, by arrival. A disconnect may remove
// only some of them at once, and every replica must choose the same ones, whether or not it came
// out of a snapshot. As in a queue, new waiters join a list, and resumed ones a tree if they
// belong further to the front.
type connWaiters struct {
	inOrder container.Lists[Conn, waiterID]
	resumed *container.Tree[connArrival, waiterID]
	len     int // of all connections together, and of those that are away
}

type connArrival struct {
	conn    Conn
	arrival uint64
}

func (a connArrival) compare(b connArrival) int {
	return cmp.Or(cmp.Compare(a.conn, b.conn), cmp.Compare(a.arrival, b.arrival))
}

func newConnWaiters() connWaiters {
	return connWaiters{inOrder: container.Lists[Conn, waiterID]{}, resumed: container.NewTree[connArrival, waiterID](connArrival.compare)}
}

// joinConn lists an attached waiter with its connection, or among those that are away.
func (ws *waiters) joinConn(id waiterID) {
	ws.byConn.len++
	w := ws.At(id)
	if w.awayUntil != 0 {
		ws.away.ReplaceOrInsert(w.absence(), id)
		return
	}
	if w.arrival() != ws.arrivals { // the latest arrival needs no look-up
		if last := ws.byConn.inOrder[w.conn].Last; last != 0 && ws.At(last).arrival() > w.arrival() {
			ws.byConn.resumed.ReplaceOrInsert(connArrival{w.conn, w.arrival()}, id)
			return
		}
	}
	ws.byConn.inOrder.Push(w.conn, id, ws.connLinks)
}

func (ws *waiters) leaveConn(id waiterID) {
	ws.byConn.len--
	w := ws.At(id)
	if w.awayUntil != 0 {
		ws.away.Delete(w.absence())
	} else if _, _, found := ws.byConn.resumed.Delete(connArrival{w.conn, w.arrival()}); !found {
		ws.byConn.inOrder.Remove(w.conn, id, ws.connLinks)
	}
}

// firstOf returns the waiter of conn that arrived first, or 0.
func (ws *waiters) firstOf(conn Conn) waiterID {
	first := ws.byConn.inOrder[conn].First
	ws.byConn.resumed.From(connArrival{conn: conn}, func(at connArrival, id waiterID) bool {
		if at.conn == conn && (first == 0 || at.arrival < ws.At(first).arrival()) {
			first = id
		}
		return false
	})
	return first
}
