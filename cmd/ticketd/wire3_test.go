package main

import (
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	goclient "ticketing/client"
	"ticketing/proto/wire3"
	"ticketing/test/kit/cluster"
)

// fingerprintIn returns the fingerprint that "ticketd version" prints for a store.
func fingerprintIn(t *testing.T, dir string) string {
	t.Helper()
	_, stdout, _ := outcome(t, command("version", "--data-dir", dir))
	for line := range strings.Lines(stdout) {
		if f, found := strings.CutPrefix(line, "wire3    "); found {
			return strings.TrimSpace(f)
		}
	}
	t.Fatalf("no fingerprint in %q", stdout)
	return ""
}

// Clients of both protocol versions compete for the same keys.
func TestClientsOfBothProtocolVersionsCompete(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s := serve(t, "--data-dir", dir, "--listen3", "127.0.0.1:0")
	if got, want := s.status().Fingerprint, fingerprintIn(t, dir); got != want || len(got) != 64 {
		t.Errorf("status shows %q, version %q", got, want)
	}
	c, err := goclient.Dial(t.Context(), []string{s.Addr}, goclient.WithWire3([]string{s.Wire3}, s.status().Fingerprint))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	lock, err := c.Acquire(t.Context(), "b")
	if err != nil {
		t.Fatal(err)
	}
	granted := make(chan *goclient.Set)
	go func() {
		set, err := c.AcquireSet(t.Context(), []string{"c", "b", "a"}, goclient.WithWait(time.Minute))
		if err != nil {
			t.Error(err)
		}
		granted <- set
	}()
	s.waitFor("reserved", 2)
	s.waitFor("waiters", 3)
	s.wantMetric("ticketd_reserved_keys", "2")
	if err := lock.Release(t.Context()); err != nil {
		t.Error(err)
	}
	set := <-granted
	s.waitFor("reserved", 0)
	s.waitFor("keys", 3)
	if _, body := s.get("/locks"); strings.Count(body, `"keys": 3`) != 3 {
		t.Errorf("the keys of a set are listed as %s", body)
	}
	// Forcing one key releases the whole set.
	if code, body := s.post("/locks/release?key=b"); code != 200 {
		t.Errorf("%d %s", code, body)
	}
	s.waitFor("keys", 0)
	if set.Token() <= lock.Token() {
		t.Errorf("token %d after %d", set.Token(), lock.Token())
	}
}

// A client on the other protocol's port is rejected and logged.
func TestThePortOfTheOtherProtocolVersion(t *testing.T) {
	t.Parallel()
	s := serve(t, "--memory", "--listen3", "127.0.0.1:0")
	two, err := net.Dial("tcp", s.Wire3)
	if err != nil {
		t.Fatal(err)
	}
	defer two.Close()
	hello := make([]byte, wire3.HelloBytes)
	if _, err := io.ReadFull(two, hello); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(two, strings.Repeat("a", 43)+"\n"); err != nil {
		t.Fatal(err)
	}
	if b, err := io.ReadAll(two); err != nil || string(b) != string([]byte{wire3.Refused}) {
		t.Errorf("got %q, %v", b, err)
	}
	s.awaitLog("wire 2 client on the wire 3 port")
	if _, err := goclient.Dial(t.Context(), []string{s.Wire3}); err == nil {
		t.Error("a wire 2 client connected to the wire 3 port")
	}
	c, err := goclient.Dial(t.Context(), []string{s.Addr}, goclient.WithWire3([]string{s.Addr}, ""))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.TryAcquireSet(t.Context(), []string{"a", "b"}); err == nil {
		t.Error("a wire 3 client connected to the wire 2 port")
	}
	if lock, err := c.Acquire(t.Context(), "a"); err != nil || lock.Token() == 0 {
		t.Errorf("another client gets %v", err)
	}
}

// A key set survives a leader change, whichever member the client asks.
func TestASetOutlivesItsLeader(t *testing.T) {
	t.Parallel()
	c := newTrioOf(t, cluster.Options{Wire3: true, Args: []string{"--election-timeout", patientElection.String()}})
	c.must(c.StartAll())
	c.whole()
	fingerprint := fingerprintIn(t, c.Dir(1))
	if other := fingerprintIn(t, c.Dir(3)); other != fingerprint {
		t.Errorf("fingerprints %s and %s", fingerprint, other)
	}
	cl, err := goclient.Dial(t.Context(), c.Addrs(), goclient.WithWire3(c.AddrsWire3(), fingerprint))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	set, err := cl.AcquireSet(t.Context(), []string{"a", "b"}, goclient.WithLease(250*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	c.must(c.Kill(c.leader()))
	next, err := cl.AcquireSet(t.Context(), []string{"c", "d"}, goclient.WithWait(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if next.Token() <= set.Token() {
		t.Errorf("token %d after %d", next.Token(), set.Token())
	}
	if _, err := cl.TryAcquireSet(t.Context(), []string{"b", "e"}); err == nil {
		t.Error("a key of the set is free")
	}
	for _, s := range []*goclient.Set{set, next} {
		if err := s.Release(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

// As for wire 2, a non-loopback address requires a secret.
func TestWire3OffLoopbackRequiresASecret(t *testing.T) {
	for _, args := range [][]string{
		{"serve", "--memory", "--listen3", "0.0.0.0:0"},
		{"serve", "--memory", "--listen3-tls", "0.0.0.0:0"},
	} {
		if code, _, stderr := outcome(t, command(args...)); code != exitUsage {
			t.Errorf("%v: exit code %d, %q", args, code, stderr)
		}
	}
}
