package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/server"
)

// initStore makes the store of a member of threeMembers and returns its id.
func initStore(t *testing.T, dir, cluster, number string, more ...string) string {
	t.Helper()
	args := append([]string{"init", "--data-dir", dir, "--cluster", cluster, "--node", number}, more...)
	for _, m := range threeMembers {
		args = append(args, "--member", m)
	}
	code, stdout, stderr := outcome(t, command(args...))
	id := regexp.MustCompile("[0-9a-f]{32}").FindString(stdout)
	if code != 0 || id == "" {
		t.Fatalf("exit code %d, %q, %q", code, stdout, stderr)
	}
	return id
}

// docs/internals/SPEC.md D23: init creates a store only once, and version shows its configuration.
func TestInitMakesAStoreOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	id := initStore(t, dir, "blue", "2")
	_, stdout, _ := outcome(t, command("version", "--data-dir", dir))
	want := []string{"id       " + id, "mode     cluster", "cluster  blue", "node     2", "standing never started"}
	for _, m := range threeMembers {
		want = append(want, "member   "+m)
	}
	for _, line := range want {
		if !strings.Contains(stdout, line+"\n") {
			t.Errorf("no %q in %q", line, stdout)
		}
	}
	before := contents(t, dir)
	code, _, stderr := outcome(t, command("init", "--data-dir", dir, "--cluster", "blue", "--node", "2",
		"--member", strings.Join(threeMembers, " ")))
	if code != exitFailure || !strings.Contains(stderr, "already contains a store") || contents(t, dir) != before {
		t.Errorf("made again: exit code %d, %q", code, stderr)
	}
}

// init --join prints the next step.
func TestInitOfAReplacement(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	args := []string{"init", "--data-dir", dir, "--join"}
	code, stdout, stderr := outcome(t, withEnv(command(args...),
		"TICKETD_CLUSTER=blue", "TICKETD_NODE=3", "TICKETD_MEMBER="+strings.Join(threeMembers, " ")))
	if code != 0 || !strings.Contains(stdout, "ticket replace-store 3 ") {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
	if _, stdout, _ = outcome(t, command("version", "--data-dir", dir)); !strings.Contains(stdout, "waiting to replace another store") {
		t.Errorf("version: %q", stdout)
	}
}

// docs/internals/SPEC.md D24: a store never changes its mode or its cluster, and without --members a member creates none.
func TestStoresThatAMemberRefuses(t *testing.T) {
	for _, tc := range []struct {
		name string
		make func(t *testing.T, dir string)
		args []string
		code int
		want string
	}{
		{"no store", func(*testing.T, string) {}, []string{"--cluster=blue"}, exitFailure, "start it with --members"},
		{"a lone server's", func(t *testing.T, dir string) { serve(t, "--data-dir", dir).stop() }, []string{"--cluster=blue"}, exitFailure, "created in single mode"},
		{"another cluster's", makeMember, []string{"--cluster=green"}, exitFailure, `cluster \"blue\"`},
		{"a member's, standalone", makeMember, nil, exitFailure, "--cluster blue"},
		{"seen from other machines", makeMemberWithoutTLS, []string{"--cluster=blue", "--listen-peer=0.0.0.0:0"}, exitUsage, "--cluster-secret-file"},
		{"with an address for TLS", makeMember, []string{"--cluster=blue"}, exitUsage, "--tls-cert"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			tc.make(t, dir)
			before := contents(t, dir)
			args := append([]string{"serve", "--listen=127.0.0.1:0", "--http=", "--data-dir", dir}, tc.args...)
			code, _, stderr := outcome(t, command(args...))
			if code != tc.code || !strings.Contains(stderr, tc.want) {
				t.Errorf("exit code %d, no %q in %q", code, tc.want, stderr)
			}
			if contents(t, dir) != before {
				t.Error("the directory was changed")
			}
		})
	}
}

// makeMember makes the store of the member that has an address for TLS.
func makeMember(t *testing.T, dir string) { initStore(t, dir, "blue", "2") }

// makeMemberWithoutTLS makes a store that needs no certificate, whose absence would be reported first.
func makeMemberWithoutTLS(t *testing.T, dir string) {
	code, _, stderr := outcome(t, command("init", "--data-dir", dir, "--cluster=blue", "--node=1",
		"--member=1=127.0.0.1:7001,127.0.0.1:7101", "--member=2=127.0.0.1:7002,127.0.0.1:7102", "--member=3=127.0.0.1:7003,127.0.0.1:7103"))
	if code != 0 {
		t.Fatalf("exit code %d, %q", code, stderr)
	}
}

// --listen and similar flags change only the bound addresses.
func TestFlagsOverrideWhatIsBound(t *testing.T) {
	m, err := memberlist.New("blue", 2, false, threeMembers)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := (&serveFlags{}).addresses(m.Own().Addresses), (server.Addresses{
		Listen: "127.0.0.1:7002", TLS: "127.0.0.1:7302", Wire3: "127.0.0.1:7402", HTTP: "127.0.0.1:7202", Peer: "127.0.0.1:7102",
	}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	web := ""
	f := serveFlags{Listen: "0.0.0.0:1", ListenTLS: "0.0.0.0:2", HTTP: &web, ListenPeer: "0.0.0.0:3", Listen3: "0.0.0.0:4", Listen3TLS: "0.0.0.0:5"}
	if got, want := f.addresses(m.Own().Addresses), (server.Addresses{
		Listen: "0.0.0.0:1", TLS: "0.0.0.0:2", Wire3: "0.0.0.0:4", Wire3TLS: "0.0.0.0:5", Peer: "0.0.0.0:3",
	}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got, want := (&serveFlags{}).addresses(consensus.Addresses{}), (server.Addresses{Listen: defaultListen, HTTP: defaultHTTP}); got != want {
		t.Errorf("standalone: %+v, want %+v", got, want)
	}
}

// Clients of each kind of port must be able to reach any leader.
func TestAnAddressForTLSOrWire3IsForAllMembersOrNone(t *testing.T) {
	for third, want := range map[string]string{
		"3=127.0.0.1:7003,127.0.0.1:7103,wire3=127.0.0.1:7403": "node 2 has tls= but node 3 does not",
		"3=127.0.0.1:7003,127.0.0.1:7103,tls=127.0.0.1:7303":   "node 2 has wire3= but node 3 does not",
	} {
		args := []string{"init", "--data-dir", filepath.Join(t.TempDir(), "data"), "--cluster", "blue", "--node", "1",
			"--member", threeMembers[0], "--member", threeMembers[1], "--member", third}
		code, _, stderr := outcome(t, command(args...))
		if code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("exit code %d, %q, want %q", code, stderr, want)
		}
	}
}
