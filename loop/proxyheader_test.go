package loop

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"ticketing/internal/proxied"
	"ticketing/node/edge"
	"ticketing/test/kit/require"
)

const (
	proxyHeaderV1 = "PROXY TCP4 192.0.2.7 192.0.2.1 40000 5225\r\n"
	proxyHeaderV2 = "\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xc0\x00\x02\x07\xc0\x00\x02\x01\x9c\x40\x14\x69"
	proxyCheckV2  = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
)

// startBehind starts a server with all four ports, which trusts one address. admitted has the
// addresses of the clients that have authenticated.
func startBehind(t *testing.T, trusted string) (ts *testServer, admitted chan string) {
	admitted = make(chan string, 1)
	ts = start(t, func(cfg *Config) {
		cfg.Secrets = func() [][]byte { return [][]byte{[]byte("secret")} }
		cfg.Rights = func(_ []byte, address string) edge.Rights {
			admitted <- address
			return nil
		}
		withTLS(cfg)
		withWire3(cfg)
		cfg.Wire3.ListenTLS = "127.0.0.1:0"
		cfg.Proxies = proxied.Trusted{netip.MustParsePrefix(trusted + "/32")}
		cfg.Limits.AuthFailureDelay = 0
	})
	return ts, admitted
}

// dialWith connects to a port and sends the first bytes, one at a time.
func (ts *testServer) dialWith(t *testing.T, kind listenerKind, first string) *net.TCPConn {
	nc, err := net.Dial("tcp", ts.addr(kind).String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	for i := range len(first) {
		_, _ = nc.Write([]byte{first[i]}) // the server may have refused what came before
	}
	return nc.(*net.TCPConn)
}

func TestATrustedProxyMayNameTheClientOnEveryPort(t *testing.T) {
	ts, admitted := startBehind(t, "127.0.0.1")
	for kind := range listenerKinds {
		for header, want := range map[string]string{proxyHeaderV1: "192.0.2.7:40000", proxyHeaderV2: "192.0.2.7:40000", proxyCheckV2: "", "": ""} {
			var nc net.Conn = ts.dialWith(t, kind, header)
			if want == "" {
				want = nc.LocalAddr().String()
			}
			if kind == tlsListener || kind == wire3TLSListener {
				nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
			}
			if kind == plainListener || kind == tlsListener {
				c := ts.adopt(t, nc)
				c.write(append(answer("secret", c.nonce()), acquire(1, "key")...))
				c.next()
			} else {
				c := ts.adopt3(t, nc)
				c.write(c.digest("secret"))
				c.welcome()
				c.mustAcquire3(1, "key")
			}
			if got := <-admitted; got != want {
				t.Errorf("port %d, header %q: the client is %s, want %s", kind, header, got, want)
			}
		}
	}
}

func TestARefusedProxyHeaderIsExplained(t *testing.T) {
	for name, tc := range map[string]struct{ trusted, sent, logged string }{
		"untrusted, version 1": {"192.0.2.1", proxyHeaderV1, untrustedProxy},
		"untrusted, version 2": {"192.0.2.1", proxyHeaderV2, untrustedProxy},
		"the client's own":     {"127.0.0.1", proxyHeaderV2 + proxyHeaderV1, untrustedProxy},
		"malformed":            {"127.0.0.1", "PROXY TCP4 nonsense\r\n", badProxyHeader},
	} {
		t.Run(name, func(t *testing.T) {
			for kind := range listenerKinds {
				ts, admitted := startBehind(t, tc.trusted)
				// One write, as from a proxy. The first bytes alone are refused too, but may not show that they are a header.
				nc := ts.dialWith(t, kind, "")
				_, _ = io.WriteString(nc, tc.sent+strings.Repeat("a", 64))
				_, _ = io.Copy(io.Discard, nc) // until the server closes or resets it
				require.Eventually(t, tc.logged, func() bool { return ts.log.has(tc.logged) })
				if len(admitted) > 0 {
					t.Errorf("port %d has admitted %s", kind, <-admitted)
				}
			}
		})
	}
}

// HAProxy resets all connections to a member that fails its check, and some are in their handshakes.
func TestAProxysResetDoesNotBlameTheCertificate(t *testing.T) {
	ts, _ := startBehind(t, "127.0.0.1")
	nc := ts.dialWith(t, tlsListener, proxyHeaderV1)
	_ = tls.Client(nc, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error {
		return errors.Join(nc.SetLinger(0), nc.Close(), net.ErrClosed)
	}}).Handshake()
	require.Eventually(t, "the handshake has failed", func() bool { return ts.metrics.tlsFailures.Get() == 1 })
	if ts.log.has(leavesTLS) {
		t.Errorf("log: %s", ts.log.text())
	}
}

func TestAProxysHealthChecksAreNoFailures(t *testing.T) {
	ts, _ := startBehind(t, "127.0.0.1")
	for kind := range listenerKinds {
		for _, header := range []string{"", proxyCheckV2, proxyHeaderV1} {
			nc := ts.dialWith(t, kind, header)
			_ = nc.CloseWrite()
			_, _ = io.Copy(io.Discard, nc) // until the server has dealt with it
		}
	}
	if log := ts.log.text(); strings.Contains(log, "WARN") {
		t.Errorf("log: %s", log)
	}
	if n := ts.metrics.tlsFailures.Get() + ts.metrics.handshakeFailures.Get(); n != 0 {
		t.Errorf("%d failures", n)
	}
}
