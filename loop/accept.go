package loop

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"ticketing/proto"
)

// gate is what all listeners and frontends share to admit clients. Any goroutine.
type gate struct {
	conns             quota         // client connections, from the accept to the close
	delayedRejections quota         // connections in phaseAuthFailed
	lobby             lobby         // connections beyond conns
	owners            owners        // whose the authenticated ones in conns are
	tls               *tls.Config   // queues each handshake, and then uses Config.TLS
	enrolments        chan struct{} // bounds the TLS clients that wait for a loop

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

// reserve counts a new client in gate.conns, or says why it is rejected.
func (s *Server) reserve() (why proto.Reason) {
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

// mayMakeRoom reports whether a client that reserve has rejected might take another's place.
func (s *Server) mayMakeRoom(nc net.Conn, why proto.Reason) bool {
	host := ""
	if !s.cfg.Proxies.HasPeer(nc) {
		host = hostOf(nc.RemoteAddr().String())
	}
	return why == proto.TooManyConnections && s.gate.owners.mayHaveRoom(host)
}

// turnedAway reports a client that is rejected before its challenge.
func (s *Server) turnedAway(nc net.Conn, why proto.Reason) {
	s.metrics.rejected(why)
	if why == proto.TooManyConnections {
		s.admissions.refusedStranger(nc.RemoteAddr().String())
	}
}

// release gives up a client's place: in the lobby if it is a guest, and otherwise in conns.
func (g *gate) release(guest *guest, metrics *loopMetrics) {
	if guest == nil {
		g.conns.release()
		return
	}
	g.lobby.leave(guest)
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
	var guest *guest
	if why := s.reserve(); why != "" {
		if s.mayMakeRoom(nc, why) {
			guest = s.gate.lobby.enter(hostOf(nc.RemoteAddr().String()), true, nil)
		}
		if guest == nil {
			s.turnedAway(nc, why)
			reject(nc, p, why)
			return
		}
	}
	c := newConn(p, nil)
	c.guest, c.mayNameClient = guest, s.cfg.Proxies.HasPeer(nc)
	s.enrolClient(nc, c)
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
