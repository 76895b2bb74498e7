package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"ticketing/benchmarks"
	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// The test binary is ticketbench itself if this variable is set.
const asProgram = "RUN_AS_TICKETBENCH"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	m.Run()
}

// guardedCluster returns a follower's TLS address and the CA's file. The secret is in
// the file "secret" of the new working directory.
func guardedCluster(t *testing.T) (follower, ca string) {
	dir := t.TempDir()
	t.Chdir(dir)
	cert, key, ca, err := certtest.NewAuthority().Files(dir, certtest.Options{})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile("secret", []byte("a secret for the benchmark\n"), 0o600))
	c := cluster.ForTest(t, cluster.Options{Dir: dir, Nodes: 3, TLS: true,
		Args: []string{"--tls-cert", cert, "--tls-key", key, "--auth-token-file=secret", "--election-timeout=3s"}})
	require.NoError(t, c.StartAll())
	leader, err := c.Leader(t.Context())
	require.NoError(t, err)
	return c.AddrsTLS()[leader%3], ca
}

func TestTwoProcessesOnAGuardedClusterGiveOneHistogram(t *testing.T) {
	follower, ca := guardedCluster(t)
	self, err := os.Executable()
	require.NoError(t, err)
	var generators []*exec.Cmd
	for _, name := range []string{"a", "b"} {
		cmd := exec.CommandContext(t.Context(), self, "--addr", follower, "--tls", "--tls-ca", ca, "--auth-token-file=secret",
			"--conns=4", "--pipeline=64", "--threads=2", "--rate=100", "--for=1500ms", "--json", "--histogram-log", name, "--per-second", name+".csv")
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), asProgram+"=1"), &strings.Builder{}, t.Output()
		require.NoError(t, cmd.Start())
		generators = append(generators, cmd)
	}
	slowest := 0.0
	for _, cmd := range generators {
		var r benchmarks.Result
		require.NoError(t, cmd.Wait())
		require.NoError(t, json.Unmarshal([]byte(cmd.Stdout.(*strings.Builder).String()), &r))
		if slowest = max(slowest, r.Max); r.Pairs != 150 || r.CPUSeconds <= 0 {
			t.Errorf("got %#v", r)
		}
	}
	for _, args := range []string{"merge a b --histogram-log=both --json", "merge both --json"} {
		var merged summary
		_, stdout, stderr := bench(strings.Fields(args)...)
		if json.Unmarshal([]byte(stdout), &merged) != nil || merged.Pairs != 300 || merged.Max != slowest {
			t.Errorf("%s: want 300 pairs of at most %v µs: %s%s", args, slowest, stdout, stderr)
		}
	}
	if csv, err := os.ReadFile("a.csv"); err != nil || strings.Count(string(csv), "\n") != 3 {
		t.Errorf("want a header and two seconds, error %v:\n%s", err, csv)
	}
	for want, args := range map[string][]string{
		"--auth-token-file":     {"--addr", follower, "--tls", "--tls-ca", ca},
		"--tls-ca":              {"--addr", follower, "--tls", "--auth-token-file=secret"},
		"not a histogram log":   {"merge", "a.csv"},
		"contains no histogram": {"merge", "secret"},
		"at least 5":            {"compare", "a", "b"},
	} {
		if code, _, stderr := bench(args...); code != exitFailure || !strings.Contains(stderr, want) {
			t.Errorf("%q ended with %d, want %q in: %s", args, code, want, stderr)
		}
	}
}

func TestADiskIsQualified(t *testing.T) {
	var disk benchmarks.Disk
	code, stdout, stderr := bench("disk", t.TempDir(), "--for=10ms", "--json")
	if json.Unmarshal([]byte(stdout), &disk) != nil || disk.P50 <= 0 || disk.MBPerSec <= 0 || (code == 0) != (disk.Problem == "") {
		t.Errorf("ended with %d: %s%s", code, stdout, stderr)
	}
	if code, _, stderr := bench("disk", "missing"); code != exitFailure || !strings.Contains(stderr, "missing") {
		t.Errorf("ended with %d: %s", code, stderr)
	}
}
