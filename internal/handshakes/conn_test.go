package handshakes

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"runtime"
	"slices"
	"testing"

	"ticketing/internal/credentials/certtest"
	"ticketing/internal/proxied"
)

// site is a TLS port behind a queue with one slot.
type site struct {
	t      *testing.T
	queue  *Queue
	raw    net.Listener // below ln
	ln     net.Listener
	client *tls.Config
	// signed gets the number of free slots whenever a handshake is about to sign.
	signed chan int
}

func newSite(t *testing.T) *site {
	authority := certtest.NewAuthority()
	pair, pairErr := tls.X509KeyPair(authority.Issue(certtest.Options{}))
	raw, err := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(pairErr, err); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raw.Close() })
	s := &site{t: t, raw: raw, client: &tls.Config{RootCAs: authority.Pool(), ServerName: "127.0.0.1"}, signed: make(chan int, 2)}
	s.queue, _ = newQueue(1)
	server := &tls.Config{CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP384}, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		s.queue.mu.Lock()
		defer s.queue.mu.Unlock()
		s.signed <- s.queue.free
		return &pair, nil
	}}
	s.ln = s.queue.Listener(raw, nil, func() *tls.Config { return server })
	return s
}

// connect returns both ends before their handshake.
func (s *site) connect() (client, server *tls.Conn) {
	raw, err := net.Dial("tcp", s.ln.Addr().String())
	if err != nil {
		s.t.Fatal(err)
	}
	accepted, err := s.ln.Accept()
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { raw.Close(); accepted.Close() })
	return tls.Client(raw, s.client), accepted.(*tls.Conn)
}

// talk does the handshake, and sends a byte each way.
func (s *site) talk() tls.ConnectionState {
	s.t.Helper()
	client, server := s.connect()
	go io.CopyN(server, server, 1)
	_, err := client.Write([]byte{1})
	if _, readErr := client.Read(make([]byte, 1)); err != nil || readErr != nil {
		s.t.Fatal(err, readErr)
	}
	expectIdle(s.t, s.queue, 1)
	return client.ConnectionState()
}

func TestEveryKindOfHandshakeSignsInASlotAndGivesItBack(t *testing.T) {
	for name, c := range map[string]struct {
		version uint16
		curves  []tls.CurveID
		retried bool
	}{
		"TLS 1.2": {version: tls.VersionTLS12},
		"TLS 1.3": {version: tls.VersionTLS13},
		// The client's first hello has a key only for a curve that the server lacks.
		"a second hello": {tls.VersionTLS13, []tls.CurveID{tls.X25519MLKEM768, tls.CurveP384}, true},
	} {
		s := newSite(t)
		s.client.MaxVersion, s.client.CurvePreferences = c.version, c.curves
		if state, free := s.talk(), <-s.signed; state.HelloRetryRequest != c.retried || free != 0 || s.queue.answered.Get() != 1 {
			t.Errorf("%s: retried %t, %d slots free while it signed, %d answered", name, state.HelloRetryRequest, free, s.queue.answered.Get())
		}
	}
}

func TestSessionsAreResumed(t *testing.T) {
	s := newSite(t)
	s.client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	if s.talk(); !s.talk().DidResume {
		t.Error("the second handshake was a full one")
	}
}

func TestAFailedHandshakeGivesItsSlotBack(t *testing.T) {
	s := newSite(t)
	s.client.CurvePreferences = []tls.CurveID{tls.CurveP521}
	client, server := s.connect()
	go client.Handshake()
	if server.Handshake() == nil {
		t.Fatal("it has succeeded")
	}
	expectIdle(t, s.queue, 1)
}

// If both hellos arrive together, the server answers the second without another read.
func TestAFinishedHandshakeTakesNoSlotAfterAnEarlySecondHello(t *testing.T) {
	client, server := newSite(t).connect()
	c := server.NetConn().(*Conn)
	c.ctx = t.Context()
	err := c.acquire()
	for _, random := range [][32]byte{retryRequestRandom, {}} {
		_, writeErr := c.Write(slices.Concat([]byte{handshakeRecord}, make([]byte, randomOffset-1), random[:]))
		err = errors.Join(err, writeErr)
	}
	_, writeErr := client.NetConn().Write([]byte{1})
	_, readErr := c.Read(make([]byte, 1))
	if err := errors.Join(err, writeErr, readErr); err != nil {
		t.Fatal(err)
	}
	expectIdle(t, c.queue, 1)
}

func TestAProxysOwnConnectionsHaveALaneApartFromItsClients(t *testing.T) {
	proxies, _ := proxied.ParseTrusted([]string{"127.0.0.1"})
	for header, want := range map[string]lane{"": proxyChecks, "PROXY TCP4 192.0.2.7 192.0.2.1 4000 5280\r\n": httpCallers} {
		s := newSite(t)
		s.ln = s.queue.Listener(proxies.Listener(s.raw, nil), proxies, func() *tls.Config { return nil })
		s.queue.enter(lockClients)
		client, server := s.connect()
		io.WriteString(client.NetConn(), header)
		go client.Handshake()
		go server.HandshakeContext(t.Context())
		for s.queue.length() == 0 {
			runtime.Gosched()
		}
		s.queue.mu.Lock()
		if s.queue.waiting[want].Len() != 1 {
			t.Errorf("after the header %q, nobody waits in lane %d", header, want)
		}
		s.queue.mu.Unlock()
	}
}

func TestNothingIsComputedForAConnectionThatHasEnded(t *testing.T) {
	for name, end := range map[string]func(client, server net.Conn){
		"closed":         func(client, _ net.Conn) { client.Close() },
		"reset":          func(client, _ net.Conn) { client.(*net.TCPConn).SetLinger(0); client.Close() },
		"after an alert": func(client, _ net.Conn) { client.Write([]byte{21, 3, 3, 0, 2, 1, 90}); client.Close() },
		"evicted":        func(_, server net.Conn) { server.Close() },
	} {
		s := newSite(t)
		s.queue.enter(lockClients)
		client, server := s.connect()
		failed := make(chan error, 1)
		go client.Handshake()
		go func() { failed <- server.Handshake() }()
		for s.queue.length() == 0 && len(failed) == 0 {
			runtime.Gosched()
		}
		below := server.NetConn().(*Conn)
		for end(client.NetConn(), below); !below.hasLeft() && len(failed) == 0; {
			runtime.Gosched()
		}
		s.queue.release()
		if err := <-failed; !errors.Is(err, ErrDropped) || len(s.signed) != 0 || s.queue.abandoned.Get() != 1 || !below.WasCrowded() {
			t.Errorf("%s: %v, %d signed, %d abandoned", name, err, len(s.signed), s.queue.abandoned.Get())
		}
		expectIdle(t, s.queue, 1)
	}
}
