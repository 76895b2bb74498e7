package transport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"ticketing/loop/internal/socket"
	"ticketing/proto/peer"
)

// clientHandshake authenticates a dialled connection. conn is nc, or TLS on top of it.
func (t *Transport) clientHandshake(nc net.Conn, self peer.Identity, r *route) (conn net.Conn, who peer.Member, err error) {
	conn, err = authenticate(nc, t.cfg.tlsConfig(), r.address, func(c net.Conn) (err error) {
		who, err = peer.ClientHandshake(c, self, r.to)
		return err
	})
	return conn, who, err
}

// authenticate runs a dialler's handshake, over TLS unless cfg is nil. The certificate of the
// other side must be valid for address.
func authenticate(nc net.Conn, cfg *tls.Config, address string, handshake func(net.Conn) error) (conn net.Conn, err error) {
	if cfg == nil {
		return nc, handshake(nc)
	}
	cfg = cfg.Clone()
	cfg.ServerName, _, _ = net.SplitHostPort(address)
	secure := tls.Client(nc, cfg)
	err = secure.Handshake()
	if socket.IsClosed(err) { // an acceptor without TLS can't tell this side why
		return secure, fmt.Errorf("peer closed the connection during the TLS handshake (%s); see its log: %w", peer.SameTLSAdvice, err)
	}
	if err == nil { // both sides use TLS, so a connection that ends from here on has another cause
		err = handshake(secure)
	}
	return secure, explainTLSError(err)
}

// serverHandshake is clientHandshake for the accepting side. secure is nil without TLS.
func serverHandshake[T any](nc net.Conn, cfg *Config, handshake func(net.Conn, peer.Identity) (T, error)) (secure *socket.TLS, who T, err error) {
	if cfg.TLS == nil {
		who, err = handshake(nc, cfg.Self())
		return nil, who, err
	}
	secure = socket.NewTLS(nc, cfg.TLS())
	if err = secure.Handshake(); err == nil {
		who, err = handshake(secure.Conn, cfg.Self()) // binds the proof to the session
	}
	return secure, who, explainTLSError(err)
}

// explainTLSError turns a TLS error into advice for the operator.
func explainTLSError(err error) error {
	var header tls.RecordHeaderError
	var unfit *tls.CertificateVerificationError
	switch {
	case errors.As(err, &header):
		return &peer.RejectedError{Why: "peer does not use TLS: " + peer.SameTLSAdvice}
	case errors.As(err, &unfit):
		return &peer.RejectedError{Why: fmt.Sprintf("peer certificate failed verification against this node's CA (in --secrets-dir, or --peer-tls-ca): %v", unfit.Err)}
	case socket.Alert(err) != nil:
		return &peer.RejectedError{Why: fmt.Sprintf("our certificate was not accepted (%v); see the peer's log", socket.Alert(err)), ByRemote: true}
	}
	return err
}
