package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"

	"ticketing/internal/proxied"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

// Without any slot, every handshake meets what it would meet in a storm.
func TestEveryPortForTLSQueuesItsHandshakesAndNoticesWhoHasLeft(t *testing.T) {
	need.Slow(t)
	for _, header := range []string{"", "PROXY TCP4 192.0.2.7 192.0.2.1 4000 5227\r\n"} {
		cfg := inMemory()
		cfg.Addresses.TLS, cfg.Addresses.Wire3TLS, cfg.Addresses.HTTPS = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
		cfg.Credentials.TLS, cfg.HandshakeSlots = testCertificate(t), 0
		if header != "" {
			cfg.TrustedProxies, _ = proxied.ParseTrusted([]string{"127.0.0.1"})
		}
		s := start(t, cfg)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		awaitMetric := func(line string) {
			t.Helper()
			var page string
			if cluster.Poll(ctx, func() bool { _, page = s.get("/metrics"); return strings.Contains(page, line+"\n") }) != nil {
				t.Fatalf("no %q in\n%s", line, page)
			}
		}

		var waiting []net.Conn
		for _, address := range []string{s.Addresses().TLS, s.Addresses().Wire3TLS, s.Addresses().HTTPS} {
			nc, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprint(nc, header)
			go tls.Client(nc, &tls.Config{InsecureSkipVerify: true}).Handshake()
			waiting = append(waiting, nc)
		}
		awaitMetric("ticketd_tls_handshakes_waiting 3")
		for _, nc := range waiting {
			nc.Close()
		}
		awaitMetric(`ticketd_tls_hellos_total{outcome="abandoned"} 3`)
		awaitMetric("ticketd_connections 0")
		if log := s.logged(); !strings.Contains(log, "arrive faster than this server can compute them") || strings.Contains(log, "certificate") {
			t.Errorf("the log is\n%s", log)
		}
	}
}

func TestEveryPortForTLSResumesSessions(t *testing.T) {
	cfg := inMemory()
	cfg.Addresses.TLS, cfg.Addresses.Wire3TLS, cfg.Addresses.HTTPS = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	cfg.Credentials.TLS = testCertificate(t)
	at := start(t, cfg).Addresses()
	for _, address := range []string{at.TLS, at.Wire3TLS, at.HTTPS} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			config := &tls.Config{InsecureSkipVerify: true, MaxVersion: version, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
			for _, want := range []bool{false, true} {
				c, err := tls.Dial("tcp", address, config)
				if err != nil {
					t.Fatal(err)
				}
				// In TLS 1.3 the session comes after the handshake, with the first bytes that are read.
				fmt.Fprint(c, "GET /healthz HTTP/1.0\r\n\r\n")
				if _, err := c.Read(make([]byte, 1)); err != nil || c.ConnectionState().DidResume != want {
					t.Errorf("%s, %s: resumed is not %t, error %v", address, tls.VersionName(version), want, err)
				}
				c.Close()
			}
		}
	}
}
