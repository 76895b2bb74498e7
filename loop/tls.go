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
// Config.MaxConns.
func (s *Server) admitTLS(nc net.Conn, p *protocol) {
	if why := s.reserve(); why != "" {
		s.gate.lobby.Enter(nc)
		s.running.Go(func() {
			defer s.gate.lobby.Leave(nc)
			if secure := s.handshakeTLS(nc); secure != nil {
				reject(secure, p, why)
			}
		})
		return
	}
	s.running.Go(func() { s.enrolTLS(nc, p) })
}

// enrolTLS takes a client that is counted in gate.conns to an event loop.
func (s *Server) enrolTLS(nc net.Conn, p *protocol) {
	switch secure := s.handshakeTLS(nc); {
	case secure == nil:
		s.gate.conns.release()
	case s.drain.begun():
		s.metrics.rejected(proto.ShuttingDown)
		reject(secure, p, proto.ShuttingDown)
		s.gate.conns.release()
	default:
		client := secure.RemoteAddr().String() // a proxy may have named it, which the socket does not know
		c := newConn(p, secure)
		c.link.client = client
		s.gate.enrolments <- struct{}{}
		s.enrolClient(nc, c)
		<-s.gate.enrolments
	}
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
	if why == speaksHTTP {
		_, _ = secure.NetConn().Write([]byte(httpAnswer))
	}
	if why != "" && !s.life.over.Load() {
		s.misdirected.warn(why, secure.RemoteAddr().String(), err)
	}
	s.metrics.tlsFailures.Inc()
}
