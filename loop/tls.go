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
// handshake too, or it could not read why. It is pending meanwhile, and has no slot.
// If the list of pending connections is full of clients that may get in, it is closed without a handshake.
func (s *Server) admitTLS(nc net.Conn, p *protocol) {
	c, closeSocket := newConn(p, nil), func() { _ = nc.Close() }
	why := s.screen(nc, c, closeSocket)
	if why == "" {
		s.running.Go(func() { s.enrolTLS(nc, c) })
		return
	}
	pending := s.gate.pending.add(hostOf(nc.RemoteAddr().String()), s.cfg.Clock(), true, closeSocket)
	if pending == nil {
		closeSocket()
		return
	}
	s.running.Go(func() {
		defer s.gate.pending.remove(pending)
		if secure := s.handshakeTLS(nc); secure != nil {
			reject(secure, p, why)
		}
	})
}

// enrolTLS takes a client to an event loop. It has a slot, unless it is pending.
func (s *Server) enrolTLS(nc net.Conn, c *conn) {
	switch secure := s.handshakeTLS(nc); {
	case secure == nil:
	case s.drain.begun():
		if c.hasSlot { // for a pending connection, gate.release counts the rejection
			s.metrics.rejected(proto.ShuttingDown)
		}
		reject(secure, c.protocol, proto.ShuttingDown)
	default:
		s.gate.enrolments <- struct{}{}
		defer func() { <-s.gate.enrolments }()
		if c.hasSlot || s.gate.pending.setClose(c.pending, func() {}) {
			client := secure.RemoteAddr().String() // a proxy may have named it, which the socket does not know
			c.link = newLink(secure)
			c.link.client = client
			s.enrolClient(nc, c)
			return
		}
	}
	s.gate.release(c)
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
		why = "" // it was pushed out of the pending connections
	}
	if why == speaksHTTP {
		_, _ = secure.NetConn().Write([]byte(httpAnswer))
	}
	if why != "" && !s.life.over.Load() {
		s.misdirected.warn(why, secure.RemoteAddr().String(), err)
	}
	s.metrics.tlsFailures.Inc()
}
