package loop

import (
	"cmp"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"ticketing/loop/internal/socket"
	"ticketing/proto"
)

// gate is what all listeners and frontends share to admit clients. Any goroutine.
type gate struct {
	rejectingNew      atomic.Bool // the server is stopping
	conns             quota       // from the accept on
	delayedRejections quota
	lobby             socket.Lobby  // TLS clients that wait for their rejection
	handshakes        chan struct{} // see handshakeLimiter
	enrolments        chan struct{} // bounds the TLS clients that wait for a loop
	nextAuthLog       atomic.Uint64 // when a failed handshake may be logged again

	descriptors  int   // for conns and lent together
	lent         quota // to HTTP connections and gateways
	localGateway chan net.Conn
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

// reserve counts a new client in gate.conns, or says why it is rejected.
func (s *Server) reserve() (why proto.Reason) {
	switch {
	case s.gate.rejectingNew.Load():
		why = proto.ShuttingDown
	case s.gate.conns.acquire(min(s.cfg.MaxConns, s.gate.descriptors-int(s.gate.lent.Load()))):
		return ""
	default:
		why = proto.TooManyConnections
	}
	s.metrics.rejected(why)
	return why
}

// assign counts a new client for the loop that has the fewest.
func (s *Server) assign() *ioLoop {
	l := slices.MinFunc(s.loops, func(a, b *ioLoop) int { return cmp.Compare(a.load.Load(), b.load.Load()) })
	l.load.Add(1)
	return l
}

// admitPlain returns when an event loop has the connection, so that accepting can't run
// ahead of serving.
func (s *Server) admitPlain(nc net.Conn, p *protocol) {
	if why := s.reserve(); why != "" {
		reject(nc, p, why)
		return
	}
	s.enrolClient(nc, nil, p)
}

// enrolClient closes nc. secure is nil, or the TLS on top of it.
func (s *Server) enrolClient(nc net.Conn, secure *socket.TLS, p *protocol) {
	l, client := s.assign(), nc.RemoteAddr().String()
	if err := l.enrol(nc, newConn(p, secure)); err != nil {
		l.unassign(p)
		s.cfg.Log.Error("could not register connection with the event loop", slog.String("client", client), slog.Any("error", err))
	}
}

// reject closes a connection in the way that makes its client back off.
func reject(nc net.Conn, p *protocol, why proto.Reason) {
	_ = nc.SetWriteDeadline(time.Now().Add(rejectTimeout))
	_, _ = nc.Write(p.rejected(why)) // the client may have gone already
	_ = nc.Close()
}
