package loop

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"syscall"

	"ticketing/internal/handshakes"
	"ticketing/loop/internal/socket"
	"ticketing/proto"
)

// admitTLS starts a goroutine for the TLS handshake. A client that is rejected needs a
// handshake too, or it could not read why. It waits in the lobby, and does not count against
// Config.MaxConns. If the lobby is full of clients that may get in, it is closed without one.
func (s *Server) admitTLS(nc net.Conn, p *protocol) {
	why := s.reserve()
	if why == "" {
		s.running.Go(func() { s.enrolTLS(nc, p, nil) })
		return
	}
	hopeful := s.mayMakeRoom(nc, why)
	switch guest := s.gate.lobby.enter(hostOf(nc.RemoteAddr().String()), hopeful, func() { _ = nc.Close() }); {
	case guest == nil:
		s.turnedAway(nc, why)
		_ = nc.Close()
	case hopeful:
		s.running.Go(func() { s.enrolTLS(nc, p, guest) })
	default:
		s.turnedAway(nc, why)
		s.running.Go(func() {
			defer s.gate.lobby.leave(guest)
			if secure := s.handshakeTLS(nc); secure != nil {
				reject(secure, p, why)
			}
		})
	}
}

// enrolTLS takes a client to an event loop. It is counted in gate.conns, unless it is a guest.
func (s *Server) enrolTLS(nc net.Conn, p *protocol, guest *guest) {
	switch secure := s.handshakeTLS(nc); {
	case secure == nil:
	case s.drain.begun():
		if guest == nil { // release counts a guest
			s.metrics.rejected(proto.ShuttingDown)
		}
		reject(secure, p, proto.ShuttingDown)
	default:
		s.gate.enrolments <- struct{}{}
		defer func() { <-s.gate.enrolments }()
		if guest == nil || s.gate.lobby.follow(guest, nil) {
			client := secure.RemoteAddr().String() // a proxy may have named it, which the socket does not know
			c := newConn(p, secure)
			c.guest, c.link.client = guest, client
			s.enrolClient(nc, c)
			return
		}
	}
	s.gate.release(guest, s.metrics)
}

// handshakeTLS closes nc and returns nil if it fails.
func (s *Server) handshakeTLS(nc net.Conn) *socket.TLS {
	ctx, cancel := context.WithTimeout(s.life.ctx, s.cfg.Limits.Handshake)
	defer cancel()
	queued := s.cfg.Handshakes.Wrap(s.cfg.Proxies.Wrap(nc))
	secure := socket.NewTLS(queued, s.gate.tls)
	if err := secure.HandshakeContext(ctx); err != nil {
		s.handshakeFailed(secure.Conn, err, s.cfg.Proxies.HasPeer(nc), queued.WasCrowded())
		_ = queued.Close()
		return nil
	}
	return secure
}

func (s *Server) handshakeFailed(secure *tls.Conn, err error, fromProxy, crowded bool) {
	why := tlsFailureReason(err, secure.ConnectionState().Version != 0)
	if why == "" && fromProxy {
		return // its health check
	}
	if errors.Is(err, handshakes.ErrDropped) || crowded && (why == leavesTLS || why == silentTLS) {
		why = "" // the queue warns of a storm, and these words would blame the client's settings
	}
	if fromProxy && errors.Is(err, syscall.ECONNRESET) {
		why = "" // the proxy has given up on this server, and the client had no say
	}
	if errors.Is(err, net.ErrClosed) {
		why = "" // it was pushed out of the lobby
	}
	if why == speaksHTTP {
		_, _ = secure.NetConn().Write([]byte(httpAnswer))
	}
	if why != "" && !s.life.over.Load() {
		s.misdirected.warn(why, secure.RemoteAddr().String(), err)
	}
	s.metrics.tlsFailures.Inc()
}
