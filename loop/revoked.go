package loop

import (
	"slices"

	"ticketing/node/edge"
)

// A removed secret stops working at once, also on open connections. Clients read their secret
// only when they dial, so the server closes those connections. A client that has the new secret then comes back
// and keeps its locks. The server cannot wait for a request to do so, because waiters and spare connections send none.
//
// The exception is a connection to which --release-on-disconnect has bound a lock. Closing it would free a key whose
// holder is still at work. So it stays open until that lock has ended, and the edge denies its requests meanwhile.
//
// The same goes for the cluster secret, and the connections between members. No lock is ever bound to those.

// CloseRevoked begins to close the connections whose secrets have been removed. Call it after each reload of the
// secrets. Those of clients stay without Auth.Rights. Any goroutine.
func (s *Server) CloseRevoked() {
	for _, l := range s.loops {
		l.call(l.closeRevoked)
	}
	if s.transport != nil {
		s.transport.CloseRevoked()
	}
}

func (f *frontend) closeRevoked() {
	for _, c := range slices.Clone(f.deadlines.heap) { // a tunnel always has a deadline
		f.closeRevokedTunnel(c)
	}
	count := 0
	f.edge.VisitRevoked(func(c *edge.Conn) {
		count++
		f.closeIfRevoked(c.Context.(*conn))
	})
	if count > 0 {
		f.log.Info("closing the connections of a removed secret; clients with a valid one will reconnect", "connections", count)
	}
}

// closeRevokedTunnel closes c if it is a tunnel, and the cluster secret with which it was opened has been removed.
func (f *frontend) closeRevokedTunnel(c *conn) {
	if c.tunnelFrom != nil && c.phase != phaseClosed && f.relays.server.transport.Revokes(c.tunnelFrom) {
		c.link.close()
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
