//go:build compat

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// Members of releases 1.0.0 and 1.1.0 take today's health reports for plain pings, and send none themselves.
func TestStatusJudgesAMixedCluster(t *testing.T) {
	t.Parallel()
	current := cluster.Build(t, "ticketing/cmd/ticketd")
	first, second := cluster.Release100.Program(t, "ticketd"), cluster.Release110.Program(t, "ticketd")
	third := cluster.Release120.Program(t, "ticketd")
	for name, followers := range map[string][2]string{
		"today's followers": {current, current}, "one of 1.0.0": {current, first}, "1.0.0 and 1.1.0": {first, second}, "one of 1.2.0": {current, third},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.ForTest(t, cluster.Options{Program: first, Nodes: 3})
			require.NoError(t, c.StartAll()) // so that the rules are ones that every release knows
			_, err := c.Leader(patiently(t))
			require.NoError(t, err)
			for node := 1; node <= 3; node++ {
				require.NoError(t, c.Stop(node))
			}
			secrets := t.TempDir()
			start := func(node int, program, secret string) {
				file := filepath.Join(secrets, fmt.Sprint(node))
				require.NoError(t, os.WriteFile(file, []byte(secret), 0o600))
				c.SetCommand(node, cluster.Command{Program: program, Args: []string{"--cluster-secret-file", file, "--election-timeout=2s"}})
				require.NoError(t, c.Start(node))
			}
			awaitVerdict := func(node int, verdict string) {
				require.Eventually(t, fmt.Sprintf("node %d to say %q", node, verdict), func() bool {
					status := exec.Command(cluster.Build(t, "ticketing/cmd/ticket"), "status", "--http", c.HTTP(node))
					return strings.Contains(string(run(t, status).stdout), verdict)
				})
			}
			for node := 1; node <= 3; node++ {
				start(node, current, "common\none\nother\n")
			}
			leader, err := c.Leader(patiently(t))
			require.NoError(t, err)
			a, b := leader%3+1, (leader+1)%3+1
			restartFollowers := func(secretA, secretB string) {
				awaitVerdict(leader, "OK: ")
				require.NoError(t, c.Stop(a))
				start(a, followers[0], secretA)
				awaitVerdict(a, "OK: ")
				require.NoError(t, c.Stop(b))
				start(b, followers[1], secretB)
			}
			restartFollowers("common\none\nother\n", "common\none\nother\n")
			awaitVerdict(b, "OK: ")
			checkDoctor(t, c.HTTP(b), followers != [2]string{current, current}, followers[1] == first || followers[1] == second)
			// Each follower now has a secret that only the leader accepts.
			restartFollowers("one\ncommon\n", "other\ncommon\n")
			awaitVerdict(leader, fmt.Sprintf("but nodes %d and %d do not reach each other", min(a, b), max(a, b)))
		})
	}
}

// checkDoctor runs ticket doctor on a healthy cluster, in which only the versions may differ.
func checkDoctor(t *testing.T, http string, mixed, beforeRules4 bool) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "report")
	got := run(t, exec.Command(cluster.Build(t, "ticketing/cmd/ticket"), "doctor", "--http", http, "--settle", "1m", "--report", path))
	report, err := os.ReadFile(path)
	require.NoError(t, err)
	findings := strings.Count(string(got.stdout), "\n") / 2
	if findings > 1 || findings == 1 && !(mixed && strings.Contains(string(got.stdout), "different versions")) ||
		strings.Contains(string(got.stderr), "runs an older release") != beforeRules4 || strings.Count(string(report), "\nticketd_keys ") != 3 {
		t.Errorf("ticket doctor printed\n%s%s", got.stdout, got.stderr)
	}
}
