package loop

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"ticketing/lock"
	"ticketing/loop/internal/admission"
	"ticketing/proto"
)

// gate is what all listeners and frontends share to admit clients. Any goroutine.
type gate struct {
	conns             quota              // the slots in use, each from the accept to the close
	delayedRejections quota              // connections in phaseAuthFailed
	pending           pendingList        // connections that have no slot and are not open yet
	registry          admission.Registry // the authenticated connections, by name and host
	tls               *tls.Config        // queues each handshake, and then uses Config.TLS
	enrolments        chan struct{}      // bounds the TLS clients that wait for a loop

	descriptors  int           // how many file descriptors conns and lent may use together
	lent         quota         // descriptors in use by HTTP connections and gateways
	localGateway chan net.Conn // connections from this server's own HTTP gateway
}

// quota is a count that never exceeds its limit, not even for a moment.
type quota struct{ atomic.Int64 }

func (q *quota) acquire(limit int) bool {
	for n := q.Load(); n < int64(limit); n = q.Load() {
		if q.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

func (q *quota) release() { q.Add(-1) }

// ConnsMax returns how many clients may be connected now. That is less than Config.MaxConns while
// HTTP connections have borrowed the descriptors. Any goroutine.
func (s *Server) ConnsMax() int {
	return min(s.cfg.MaxConns, s.gate.descriptors-int(s.gate.lent.Load()))
}

// Connections counts the authenticated lock clients of this server, by name and by host. The name of a secret that
// has none is empty, and a revoked secret keeps its last. Any goroutine.
func (s *Server) Connections() admission.Counts { return s.gate.registry.Counts() }

// takeSlot counts a client in gate.conns, or says why there is no slot for it.
func (s *Server) takeSlot() (why proto.Reason) {
	switch {
	case s.drain.begun():
		why = proto.ShuttingDown
	case s.gate.conns.acquire(s.ConnsMax()):
		return ""
	default:
		why = proto.TooManyConnections
	}
	return why
}

// unknownName stands for the name of a client that has not authenticated. No secret has it.
const unknownName = "(unknown)"

// addPending adds a client of a full server to the pending connections. why is the result of takeSlot. It returns nil
// if the server is not full, if the client cannot get in, or if too many connections are pending.
func (s *Server) addPending(nc net.Conn, p *protocol, why proto.Reason, close func()) *pendingConn {
	if why != proto.TooManyConnections {
		return nil
	}
	u := lock.UserOf("", nc.RemoteAddr().String())
	host := u.Host
	if s.cfg.Rights != nil {
		u.Name = unknownName
	}
	if s.cfg.Proxies.HasPeer(nc) {
		u.Host = "" // the proxy names the host later
	}
	mayEvict := s.gate.registry.HasChance(u)
	if !mayEvict && (!p.hasRenewals || s.gate.registry.Reserve == 0) {
		return nil
	}
	pending := s.gate.pending.add(host, false, close)
	if pending != nil {
		pending.mustAsk = !mayEvict
	}
	return pending
}

// hostOf must name a host as the table does, or "ticket top" would show its connections and its keys in two rows.
func hostOf(address string) string { return lock.UserOf("", address).Host }

// turnedAway reports a client that is rejected before its challenge.
func (s *Server) turnedAway(nc net.Conn, why proto.Reason) {
	s.metrics.rejected(why)
	if why == proto.TooManyConnections {
		s.admissions.refused(unknownName, nc.RemoteAddr().String())
	}
}

// release removes a client from the pending connections, or frees its slot if it is not pending.
func (g *gate) release(pending *pendingConn, metrics *loopMetrics) {
	if pending == nil {
		g.conns.release()
		return
	}
	g.pending.remove(pending)
	metrics.rejected(proto.TooManyConnections)
}

// assign picks the event loop that has the fewest connections, and counts one more for it.
func (s *Server) assign() *ioLoop {
	l := slices.MinFunc(s.loops, func(a, b *ioLoop) int { return cmp.Compare(a.load.Load(), b.load.Load()) })
	l.load.Add(1)
	return l
}

// admitPlain rejects a client or hands it to an event loop. It returns only when the loop has
// the connection, so that accepting cannot run ahead of serving.
func (s *Server) admitPlain(nc net.Conn, p *protocol) {
	if c := s.screen(nc, p); c != nil {
		s.enrolClient(nc, c)
	}
}

// screen returns a connection that has a slot or is pending. Or it rejects the client, and returns nil.
func (s *Server) screen(nc net.Conn, p *protocol) *conn {
	why := s.takeSlot()
	pending := s.addPending(nc, p, why, nil)
	if why != "" && pending == nil {
		s.turnedAway(nc, why)
		reject(nc, p, why)
		return nil
	}
	c := newConn(p, nil)
	c.pending, c.hasSlot, c.mayNameClient = pending, pending == nil, s.cfg.Proxies.HasPeer(nc)
	return c
}

// enrolClient hands a connection to an event loop, which keeps a duplicate of its descriptor,
// and closes nc.
func (s *Server) enrolClient(nc net.Conn, c *conn) {
	l, client := s.assign(), nc.RemoteAddr().String()
	if err := l.enrol(nc, c); err != nil {
		l.unassign(c)
		s.cfg.Log.Error("could not register connection with the event loop", slog.String("client", client), slog.Any("error", err))
	}
}

// reject closes a connection in the way that makes its client back off.
func reject(nc net.Conn, p *protocol, why proto.Reason) {
	_ = nc.SetWriteDeadline(time.Now().Add(rejectTimeout))
	_, _ = nc.Write(p.rejected(why)) // the client may have gone already
	_ = nc.Close()
}
