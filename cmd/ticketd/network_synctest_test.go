package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/internal/credentials"
	"ticketing/internal/memberlist"
	"ticketing/server"
)

var (
	errDNSDown    = &net.DNSError{Err: "connection refused", Name: "n1.test", IsTemporary: true}
	errNoSuchName = &net.DNSError{Err: "no such host", Name: "n1.test", IsNotFound: true}
)

// bootingNetwork is a machine with the address 192.0.2.1 and the name n1.test. For the
// time late, lookups fail with failure, or the address is missing if that is nil.
func bootingNetwork(late time.Duration, failure error) network {
	up := time.Now().Add(late)
	return network{
		lookup: func(context.Context, string) ([]net.IPAddr, error) {
			if failure != nil && time.Now().Before(up) {
				return nil, failure
			}
			return []net.IPAddr{{IP: net.ParseIP("2001:db8::1")}, {IP: net.ParseIP("192.0.2.1")}}, nil
		},
		has: func(ip net.IPAddr) bool { return ip.String() == "192.0.2.1" && !time.Now().Before(up) },
	}
}

// awaitBoot waits for the address n1.test:5225 as a server does.
func awaitBoot(ctx context.Context, f *serveFlags, member bool, n network) (waited time.Duration, log string, err error) {
	cfg := &server.Config{Addresses: server.Addresses{Listen: "n1.test:5225"}}
	cfg.Credentials.Clients = new(credentials.Clients)
	var lines strings.Builder
	began := time.Now()
	err = awaitNetwork(ctx, member, slog.New(slog.NewTextHandler(&lines, nil)), func() error { return f.checkNetwork(ctx, cfg, n) })
	return time.Since(began), lines.String(), err
}

func TestALateNetworkIsWaitedFor(t *testing.T) {
	for _, tc := range []struct {
		failure error
		cause   string
		code    int // of a standalone server that gives up
	}{
		{errDNSDown, "DNS is not available", exitFailure},
		{errNoSuchName, "no such host", exitUsage},
		{nil, "this machine has no such address (192.0.2.1)", exitFailure},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &serveFlags{Insecure: true}
			waited, log, err := awaitBoot(t.Context(), f, false, bootingNetwork(15*time.Second, tc.failure))
			if err != nil || waited != 15*time.Second || strings.Count(log, tc.cause) != 1 {
				t.Errorf("standalone, 15 s late: %v after %v, log:\n%s", err, waited, log)
			}
			waited, _, err = awaitBoot(t.Context(), f, false, bootingNetwork(time.Hour, tc.failure))
			if exitCode(err, io.Discard) != tc.code || waited != networkPatience || !strings.Contains(err.Error(), tc.cause) {
				t.Errorf("standalone, an hour late: %v after %v", err, waited)
			}
			waited, log, err = awaitBoot(t.Context(), f, true, bootingNetwork(time.Hour, tc.failure))
			if err != nil || waited != time.Hour || strings.Count(log, tc.cause) != 60 || strings.Count(log, "level=ERROR") != 59 {
				t.Errorf("a member, an hour late: %v after %v, log:\n%s", err, waited, log)
			}
			if first, _, _ := strings.Cut(log, "\n"); !strings.Contains(first, "--peer") {
				t.Errorf("a member is not told how to start with a mistyped address: %s", first)
			}
		})
	}
}

func TestAMissingSecretIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waited, _, err := awaitBoot(t.Context(), &serveFlags{}, true, bootingNetwork(time.Hour, nil))
		if exitCode(err, io.Discard) != exitUsage || waited != 0 || !strings.Contains(err.Error(), "--auth-token-file") {
			t.Errorf("%v after %v", err, waited)
		}
	})
}

func TestAStopEndsTheWaitForTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, stop)
		waited, _, err := awaitBoot(ctx, &serveFlags{}, true, bootingNetwork(time.Hour, errDNSDown))
		if !errors.Is(err, context.Canceled) || waited != time.Millisecond {
			t.Errorf("%v after %v", err, waited)
		}
	})
}

// namedNetwork is a machine with the address 192.0.2.1. It maps n1.test to own, and after
// the time late all other names to others.
func namedNetwork(own, others string, late time.Duration) network {
	up := time.Now().Add(late)
	return network{
		lookup: func(_ context.Context, host string) ([]net.IPAddr, error) {
			if host == "n1.test" {
				host = own
			} else if net.ParseIP(host) == nil {
				if host = others; time.Now().Before(up) {
					return nil, errDNSDown
				}
			}
			return []net.IPAddr{{IP: net.ParseIP(host)}}, nil
		},
		has: func(ip net.IPAddr) bool { return ip.IP.IsLoopback() || ip.String() == "192.0.2.1" },
	}
}

func TestAMemberWhoseNameResolvesToLoopback(t *testing.T) {
	m, err := memberlist.New("c", 1, false, []string{"1=n1.test:1,n1.test:2,http=n1.test:3", "2=n2.test:1,n2.test:2", "3=n3.test:1,n3.test:2"})
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		own, others string
		late        time.Duration
		flags       serveFlags
		ready       bool
		warnings    int
		errors      int
	}{
		"the others are elsewhere":    {own: "127.0.1.1", others: "192.0.2.2", warnings: 2, errors: 2},
		"and DNS is late":             {own: "127.0.1.1", others: "192.0.2.2", late: time.Minute, warnings: 2, errors: 2},
		"a proxy passes them on":      {own: "127.0.1.1", others: "192.0.2.2", ready: true, warnings: 2},
		"only clients cannot connect": {own: "127.0.1.1", others: "192.0.2.2", flags: serveFlags{ListenPeer: "0.0.0.0:2"}, warnings: 1},
		"loopback by choice":          {own: "192.0.2.1", others: "192.0.2.2", flags: serveFlags{Listen: "127.0.0.1:1", ListenPeer: "127.0.0.1:2"}},
		"all on loopback":             {own: "127.0.1.1", others: "127.0.0.1"},
		"all on this machine":         {own: "127.0.1.1", others: "192.0.2.1", warnings: 2},
		"a correct name":              {own: "192.0.2.1", others: "192.0.2.2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			ctx, cancel := context.WithTimeout(t.Context(), tc.late+loopbackGrace+loopbackReminder*3/2)
			defer cancel()
			loopbackCheck{
				namedNetwork(tc.own, tc.others, tc.late), m.Own().Addresses, []string{"n2.test:2", "n3.test:2"}, tc.flags.addresses(m.Own().Addresses),
				func() bool { return tc.ready }, slog.New(slog.NewTextHandler(&log, nil)),
			}.run(ctx)
			cause := regexp.MustCompile(`level=ERROR .*n1.test:2 resolves to the loopback address 127.0.1.1`)
			if got := len(cause.FindAllString(log.String(), -1)); got != tc.errors {
				t.Errorf("%s: want %d errors, got:\n%s", name, tc.errors, &log)
			}
			if got := strings.Count(log.String(), "level=WARN"); got != tc.warnings {
				t.Errorf("%s: want %d warnings, got:\n%s", name, tc.warnings, &log)
			}
		})
	}
}
