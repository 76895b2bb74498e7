package main

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/api"
	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/cluster"
)

func wantFailure(t *testing.T, s *cluster.Server, code int, reason, advice string, args ...string) {
	t.Helper()
	_, stderr := wantCode(t, ticket(t, s, append(args, "--json")...), code)
	var got struct{ Error, Reason string }
	if err := json.Unmarshal([]byte(stderr), &got); err != nil || got.Reason != reason || !strings.Contains(got.Error, advice) {
		t.Errorf("%q: got %s, want the reason %q and %q", args, stderr, reason, advice)
	}
}

// These would never end if ticket waited.
func TestWhatCanNeverWorkFailsAtOnce(t *testing.T) {
	t.Parallel()
	for advice, options := range map[string]certtest.Options{
		"--tls-ca":      {},
		"a name in its": {Hosts: []string{"other.test"}},
	} {
		cert, key, _, err := certtest.NewAuthority().Files(t.TempDir(), options)
		if err != nil {
			t.Fatal(err)
		}
		s := serveProcess(t, "--listen-tls=127.0.0.1:0", "--tls-cert="+cert, "--tls-key="+key)
		wantFailure(t, s, exit.NotAcquired, exit.ReasonRefused, advice, "acquire", "--lease=30s", "k", "--wait=forever", "--tls", "--addr", s.TLS)
		wantFailure(t, s, exit.NotAcquired, exit.ReasonRefused, "--auth-token-file", "acquire", "--lease=30s", "k", "--wait=forever", "--auth-token-file", cert)
	}
	wantFailure(t, nil, exit.Usage, "", "1 to 65535", "acquire", "--lease=30s", "k", "--wait=forever", "--addr=127.0.0.1:99999")
}

func TestReasons(t *testing.T) {
	t.Parallel()
	s := serveProcess(t, "--max-keys=1")
	take(t, s, "k", time.Second, time.Hour)
	wantFailure(t, s, exit.NotAcquired, exit.ReasonHeld, "held", "acquire", "--lease=30s", "k", "-n")
	wantFailure(t, s, exit.NotAcquired, exit.ReasonRefused, "limit", "acquire", "--lease=30s", "other", "-n")
	wantFailure(t, s, exit.No, exit.ReasonRefused, "not held", "force-release", "other")
	wantFailure(t, s, exit.NotAcquired, exit.ReasonUnreachable, "--addr", "acquire", "--lease=30s", "k", "-n", "--addr", refusingAddr(t))
	wantFailure(t, s, exit.NotAcquired, exit.ReasonUnreachable, "--secrets-dir", "acquire", "--lease=30s", "k", "-n", "--addr", refusingAddr(t))
	wantFailure(t, s, exit.No, exit.ReasonUnreachable, "refused", "locks", "--http", refusingAddr(t))
	expired := new(remote.SecretsFolder).Advise(x509.CertificateInvalidError{Reason: x509.Expired})
	if exit.ReasonOf(expired) != exit.ReasonRefused || !strings.Contains(expired.Error(), "clock") {
		t.Errorf("an expired certificate: %s, %v", exit.ReasonOf(expired), expired)
	}
	if exit.ReasonOf(exit.Explain(errors.Join(client.ErrTimeout, client.ErrUnknownOutcome))) == exit.ReasonHeld {
		t.Error("our own unanswered attempt counts as somebody else")
	}
}

func TestRenew(t *testing.T) {
	t.Parallel()
	s := serve(t)
	token, _ := wantCode(t, ticket(t, s, "acquire", "k", "--lease=10m"), 0)
	token = strings.TrimSpace(token)
	wantCode(t, ticket(t, s, "renew", "k", token, "--lease=10h"), 0)
	if got, _ := wantCode(t, ticket(t, s, "renew", "k", token, "--lease=30s", "--json"), 0); got != `{"key":"k","token":"`+token+`","lease_s":30}`+"\n" {
		t.Errorf("got %s", got)
	}
	var locks []api.Lock
	stdout, _ := wantCode(t, ticket(t, s, "locks", "--json"), 0)
	if err := json.Unmarshal([]byte(stdout), &locks); err != nil || len(locks) != 1 || locks[0].RemainingS < 3600 {
		t.Errorf("the lease was not extended, or shortened again: %s", stdout)
	}
	wantFailure(t, s, exit.No, exit.ReasonRefused, "not renewed", "renew", "k", "1")
	wantCode(t, ticket(t, s, "release", "k", token), 0)
	wantCode(t, ticket(t, s, "renew", "k", token), exit.No)
}

// refusingAddr is the client end of a connection: nothing listens there, and no other
// test is given the port.
func refusingAddr(t *testing.T) string {
	conn, err := net.Dial("tcp", silentAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn.LocalAddr().String()
}

// silentAddr accepts connections and never answers.
func silentAddr(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

func TestUnquotedKeysGetAHint(t *testing.T) {
	t.Parallel()
	s := serve(t)
	for args, want := range map[string]bool{"run a no-such-command -- true": true, "run a -- no-such-command -- true": false} {
		_, stderr := wantCode(t, ticket(t, s, strings.Fields(args)...), exit.NoCommand)
		if strings.Contains(stderr, "several keys") != want {
			t.Errorf("%s: got %q, want a hint: %v", args, stderr, want)
		}
	}
}
