package peer

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
)

// tlsPair returns both ends of a TLS connection.
func tlsPair(t *testing.T, a *certtest.Authority) (dialler, acceptor *tls.Conn) {
	t.Helper()
	pair, err := tls.X509KeyPair(a.Issue(certtest.Options{}))
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	for _, c := range []net.Conn{near, far} {
		_ = c.SetDeadline(time.Now().Add(10 * time.Second))
		t.Cleanup(func() { c.Close() })
	}
	cfg := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: a.Pool(), ServerName: "127.0.0.1"}
	dialler, acceptor = tls.Client(near, cfg), tls.Server(far, cfg)
	done := make(chan error, 1)
	go func() { done <- acceptor.Handshake() }()
	if err := dialler.Handshake(); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return dialler, acceptor
}

func TestHandshakeOverTLS(t *testing.T) {
	dialler, acceptor := tlsPair(t, certtest.NewAuthority())
	got := make(chan error, 1)
	go func() {
		_, err := ServerHandshake(acceptor, member(2))
		got <- err
	}()
	if _, err := ClientHandshake(dialler, member(1), 2); err != nil {
		t.Error(err)
	}
	if err := <-got; err != nil {
		t.Error(err)
	}
}

// A man in the middle with a trusted certificate relays every byte unchanged.
func TestRelayedProofIsRejectedOverTLS(t *testing.T) {
	a := certtest.NewAuthority()
	dialler, nearby := tlsPair(t, a)
	faraway, acceptor := tlsPair(t, a)
	between := func(from, to net.Conn) {
		b := make([]byte, 4096)
		for {
			n, err := from.Read(b)
			if err != nil {
				return
			}
			if _, err := to.Write(b[:n]); err != nil {
				return
			}
		}
	}
	go between(nearby, faraway)
	go between(faraway, nearby)
	got := make(chan error, 1)
	go func() {
		_, err := ServerHandshake(acceptor, member(2))
		acceptor.NetConn().Close()
		dialler.NetConn().Close()
		got <- err
	}()
	if _, err := ClientHandshake(dialler, member(1), 2); err == nil {
		t.Error("the dialler takes a proof from another connection")
	}
	if err := <-got; err == nil || err.Error() != "peer authentication failed: wrong cluster secret" {
		t.Errorf("the acceptor returned %v", err)
	}
}
