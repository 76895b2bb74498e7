package main

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/cluster"
)

// wantCheck runs "ticketd check", which must end with this code and print these words.
func wantCheck(t *testing.T, code int, words string, args ...string) {
	t.Helper()
	got, stdout, stderr := outcome(t, command(append([]string{"check"}, args...)...))
	if got != code || !strings.Contains(stdout+stderr, words) || (stdout != "") != (code == 0) {
		t.Errorf("%q: want exit code %d and %q, got %d, %q and %q", args, code, words, got, stdout, stderr)
	}
}

func TestCheckRunsBesideAServerAndFindsWhatWouldStopItsNextStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := fileMaker(t, dir)
	rights := file("rights.toml", teams)
	args := []string{"--data-dir", filepath.Join(dir, "data"), "--rights-file", rights}
	s := serve(t, args...)
	args = append(args, "--listen", s.Addr, "--http", s.HTTP)
	wantCheck(t, 0, "OK", args...)
	file("rights.toml", teams+"max_key = 5\n")
	wantCheck(t, exitUsage, "max_key", args...)
	if !acceptsSecret(t, s.Addr, "alpha") {
		t.Error("the server no longer serves")
	}
	s.stop()

	file("rights.toml", teams)
	before := contents(t, args[1])
	wantCheck(t, 0, "OK", args...)
	if after := contents(t, args[1]); after != before {
		t.Errorf("the store has changed from\n%s to\n%s", before, after)
	}
}

func TestCheckJudgesTheDataDirectoryAndCreatesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	missing, member := filepath.Join(dir, "not", "yet"), filepath.Join(dir, "member")
	foreign := filepath.Dir(fileMaker(t, dir)("foreign/letter", "text"))
	makeClusterStore(t, member)
	const founding = "--cluster blue --members 127.0.0.2,127.0.0.3,127.0.0.4 "
	for _, c := range []struct {
		dir, args string
		code      int
		words     string
	}{
		{missing, "", 0, "OK"},
		{missing, founding + "--address 127.0.0.2", 0, "OK"},
		{foreign, "--memory", 0, "OK"},
		{missing, "--require-store", exitFailure, "no store here"},
		{missing, "--cluster blue", exitFailure, "no store here"},
		{missing, founding + "--address 127.0.0.2 --require-store", exitFailure, "no store here"},
		{missing, founding + "--address 127.0.0.9", exitUsage, "--address"},
		{missing, "--token-floor 18446744073709551615", exitUsage, "too few tokens"},
		{missing, "--listen 192.0.2.77:5225 --insecure", exitFailure, "no such address"},
		{foreign, "", exitFailure, "letter"},
		{member, "", exitFailure, "cluster mode"},
		{member, "--cluster red", exitFailure, `belongs to cluster "blue"`},
	} {
		wantCheck(t, c.code, c.words, append(strings.Fields(c.args), "--data-dir", c.dir)...)
	}
	if _, err := os.Stat(filepath.Dir(missing)); !os.IsNotExist(err) {
		t.Errorf("a directory was made: %v", err)
	}
}

func TestCheckReadsTheEnvironmentAndWarnsAsServeDoes(t *testing.T) {
	t.Parallel()
	code, _, stderr := outcome(t, withEnv(command("check", "--memory"), "TICKETD_MAX_KEYS=0"))
	if code != exitUsage || !strings.Contains(stderr, "--max-keys") {
		t.Errorf("exit code %d, %q", code, stderr)
	}
	code, _, stderr = outcome(t, withEnv(command("check", "--memory"), "TICKETD_MAX_KEY=5"))
	if code != 0 || !strings.Contains(stderr, "TICKETD_MAX_KEY") {
		t.Errorf("exit code %d, %q", code, stderr)
	}
}

func TestCheckHoldsACertificateAgainstTheMembersCurrentAddress(t *testing.T) {
	t.Parallel()
	a := certtest.NewAuthority()
	certified := func(hosts ...string) []string { return memberArgs(t, a, a.PEM, certtest.Options{Hosts: hosts}) }
	c := servingTrio(t, certified("127.0.0.1", "localhost")...)
	check := func(code int, words string, args []string) {
		t.Helper()
		wantCheck(t, code, words, append(args, "--cluster", cluster.Name, "--data-dir", c.Dir(2))...)
	}
	check(0, "OK", certified("127.0.0.1"))
	check(exitUsage, "would reject", certified("localhost"))
	check(exitUsage, "would reject", memberArgs(t, certtest.NewAuthority(), a.PEM, certtest.Options{}))
	check(exitUsage, "expired", memberArgs(t, a, a.PEM, certtest.Options{Begins: -2 * time.Hour, Ends: -time.Hour}))

	moved, err := c.NewMachine(cluster.Site{})
	c.must(err)
	moved.Peer = net.JoinHostPort("localhost", portOf(moved.Peer))
	moved.PeerListen = moved.Peer
	c.must(c.MoveMember(t.Context(), 2, moved))
	c.whole()
	check(0, "OK", certified("localhost"))
	check(exitUsage, "would reject", certified("elsewhere.example"))
	check(exitUsage, "would reject", certified("127.0.0.1")) // it fits only the address that the store was created with
}
