package loop

import "ticketing/node/edge"

// A removed secret stops working at once, also on open connections. Clients read their secret
// only when they dial, so the server closes those connections. A client that has the new secret then comes back
// and keeps its locks. The server cannot wait for a request to do so, because waiters and spare connections send none.
//
// The exception is a connection to which --release-on-disconnect has bound a lock. Closing it would free a key whose
// holder is still at work. So it stays open until that lock has ended, and the edge denies its requests meanwhile.

// CloseRevoked begins to close the connections whose secrets have been removed. Call it after each reload of the
// secrets. It does nothing without Auth.Rights. Any goroutine.
func (s *Server) CloseRevoked() {
	for _, l := range s.loops {
		l.call(l.closeRevoked)
	}
}

func (f *frontend) closeRevoked() {
	count := 0
	f.edge.VisitRevoked(func(c *edge.Conn) {
		count++
		f.closeIfRevoked(c.Context.(*conn))
	})
	if count > 0 {
		f.log.Info("closing the connections of a removed secret; clients with a valid one will reconnect", "connections", count)
	}
}

// closeIfRevoked closes c if its secret has been removed, unless a lock is bound to it. In that case review calls it again.
// No lock can become bound between the question and the close, because the edge delivers no grant to such a connection.
func (f *frontend) closeIfRevoked(c *conn) {
	if c.phase != phaseOpen || !c.edge.Revoked() {
		return
	}
	f.driver.calls.addSlice(func() {
		hasBoundLock := f.driver.sequencer.HasBoundLock(c.id)
		f.call(func() {
			switch {
			case c.phase != phaseOpen: // it has ended meanwhile
			case hasBoundLock:
				f.enter(c, phaseOpen, trialTime)
			default:
				f.edge.DismissRevoked(c.edge)
			}
		})
	})
	f.driver.request()
}
