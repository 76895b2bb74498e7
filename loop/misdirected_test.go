package loop

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/require"
)

// The log tells an operator what kind of client has connected.
func TestMisdirectedClientsAreLogged(t *testing.T) {
	plain := func(text string) func(*testing.T, *testServer) {
		return func(t *testing.T, ts *testServer) {
			c := ts.dial(t)
			c.nonce()
			c.write([]byte(text))
		}
	}
	secret := func(s string) func(*testing.T, *testServer) {
		return func(t *testing.T, ts *testServer) {
			c := ts.dial(t)
			c.write(answer(s, c.nonce()))
		}
	}
	useTLS := func(cfg *tls.Config) func(*testing.T, *testServer) {
		return func(t *testing.T, ts *testServer) {
			if nc, err := tls.Dial("tcp", ts.AddrTLS().String(), cfg); err == nil {
				nc.Close()
				t.Error("they come to terms")
			}
		}
	}
	for _, tc := range []struct {
		name    string
		secrets []string
		come    func(*testing.T, *testServer)
		want    string
	}{
		{"a browser", nil, plain("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), speaksHTTP},
		{"a browser with HTTP/2", nil, plain("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), speaksHTTP},
		{"TLS without", nil, plain("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + strings.Repeat("x", 100)), speaksTLS},
		{"something else", nil, plain("EHLO mail.example.net\r\n"), speaksElse},
		{"no secret", []string{"s"}, secret(""), showsNone},
		{"another secret", []string{"s"}, secret("t"), showsAnother},
		{"a secret too many", nil, secret("s"), showsSome},
		{"another authority", nil, useTLS(&tls.Config{RootCAs: certtest.NewAuthority().Pool(), ServerName: "127.0.0.1"}), refusesTLS},
		{"an old version", nil, useTLS(&tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}), failsTLS},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ts := start(t, func(cfg *Config) {
				withTLS(cfg)
				cfg.Secrets = secrets(tc.secrets...)
			})
			tc.come(t, ts)
			require.Eventually(t, "it is logged", func() bool { return ts.log.has(tc.want) })
		})
	}
}

// Some clients just disconnect if they do not trust the certificate.
func TestAnAbandonedTLSHandshakeIsLogged(t *testing.T) {
	ts := start(t, withTLS)
	raw, err := net.Dial("tcp", ts.AddrTLS().String())
	if err != nil {
		t.Fatal(err)
	}
	client := tls.Client(raw, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error {
		raw.Close() // before an alert
		return errors.New("not trusted")
	}})
	if err := client.Handshake(); err == nil {
		t.Fatal("it has stayed")
	}
	require.Eventually(t, "it is logged", func() bool { return ts.log.has(leavesTLS) })
}

// The server does not speak first on the TLS port, so it can answer a browser.
func TestABrowserOnThePortForTLSIsAnswered(t *testing.T) {
	ts := start(t, withTLS)
	nc, err := net.Dial("tcp", ts.AddrTLS().String())
	if err != nil {
		t.Fatal(err)
	}
	c := ts.adopt(t, nc)
	c.write([]byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"))
	if got := c.rest(); !strings.HasPrefix(got, "HTTP/1.0 400 ") || !strings.Contains(got, "for lock clients") {
		t.Errorf("got %q", got)
	}
	require.Eventually(t, "it is logged", func() bool { return ts.log.has(speaksHTTP) })
}

// A client without TLS waits for the server to speak first.
func TestAPlainClientOnTheTLSPortIsLogged(t *testing.T) {
	ts := start(t, func(cfg *Config) {
		withTLS(cfg)
		cfg.Limits.Handshake = 10 * time.Millisecond
	})
	nc, err := net.Dial("tcp", ts.AddrTLS().String())
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.ReadAll(ts.adopt(t, nc))
	require.Eventually(t, "it is logged", func() bool { return ts.log.has(silentTLS) })
}

// Misdirected clients are logged at a limited rate, and port probes not at all.
func TestMisdirectedClientsDoNotFloodTheLog(t *testing.T) {
	clock := newTestClock()
	ts := start(t, func(cfg *Config) {
		withTLS(cfg)
		withClock(clock)(cfg)
	})
	for range 10 {
		nc, err := net.Dial("tcp", ts.AddrTLS().String())
		if err != nil {
			t.Fatal(err)
		}
		nc.Close()
	}
	require.Eventually(t, "all have failed", func() bool { return ts.metric(`ticketd_handshake_failures_total{why="tls"}`) == "10" })
	ts.pass(t, clock, 0)
	if got := ts.log.text(); strings.Contains(got, "WARN") {
		t.Errorf("a port probe is logged: %s", got)
	}
	come := func() {
		for range 10 {
			c := ts.dial(t)
			c.write(answer("wrong", c.nonce()))
		}
	}
	come()
	require.Eventually(t, "all are counted", func() bool { return ts.metric(`ticketd_handshake_failures_total{why="digest"}`) == "10" })
	ts.pass(t, clock, authLogInterval)
	come()
	require.Eventually(t, "all are counted", func() bool { return ts.metric(`ticketd_handshake_failures_total{why="digest"}`) == "20" })
	if n := strings.Count(ts.log.text(), showsSome); n != 2 {
		t.Errorf("%d lines for 20 misdirected clients, want one for each time", n)
	}
}

// New connections use the current secrets and certificates; existing ones stay open.
func TestSecretsAndCertificatesMayChange(t *testing.T) {
	var known atomic.Value
	known.Store("old")
	var shown atomic.Pointer[tls.Config]
	shown.Store(serverTLS())
	ts := start(t, func(cfg *Config) {
		withTLS(cfg)
		cfg.Limits.AuthFailureDelay = time.Millisecond
		cfg.Secrets = func() [][]byte { return secrets(known.Load().(string))() }
		cfg.TLS = shown.Load
	})
	in := ts.dial(t)
	in.write(append(answer("old", in.nonce()), acquire(1, "k")...))
	if got := in.next(); got.Op != 'A' {
		t.Fatalf("got %+v", got)
	}
	other := certtest.NewAuthority()
	known.Store("new")
	late := ts.dial(t)
	late.write(answer("old", late.nonce()))
	if got := late.rest(); got != "Eauth_failed\n" {
		t.Errorf("got %q", got)
	}
	if got := in.acquire(2, "other"); got.Op != 'A' {
		t.Errorf("who is in got %+v", got)
	}
	shown.Store(&tls.Config{Certificates: []tls.Certificate{pairOf(other, certtest.Options{})}})
	nc, err := tls.Dial("tcp", ts.AddrTLS().String(), &tls.Config{RootCAs: other.Pool()})
	if err != nil {
		t.Fatal(err)
	}
	nc.Close()
}
