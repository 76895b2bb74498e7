//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// Releases 1.0.0 and 1.1.0 send the first line of a secret file even if it starts with #. This follows
// the steps by which docs/SECURITY.md and the server's error lead away from such a file.
// The members are upgraded as early as those allow.
func TestASecretFileThatBeginsWithACommentIsChangedWithoutAnOutage(t *testing.T) {
	t.Parallel()
	const (
		before = "#old\n"
		step1  = "#old\n\"#old\"\nnew\n"
		step2  = "new\n#old\n\"#old\"\n"
		step3  = "new\n"
	)
	for _, release := range newestInCI(beforeRules4) {
		t.Run(release.Name, func(t *testing.T) {
			t.Parallel()
			oldServer, newServer := release.Program(t, "ticketd"), cluster.Build(t, "ticketing/cmd/ticketd")
			r := newSecretRotation(t, release.Release, before)

			refused := run(t, exec.Command(newServer, "serve", "--memory", "--listen", anyPort, "--http", "", "--auth-token-file", r.write("refused", before)))
			if refused.end != "exit status 2" || !bytes.Contains(refused.stderr, []byte("without an outage")) {
				t.Fatalf("today's server: %s: %s", refused.end, refused.stderr)
			}
			for _, change := range []struct {
				node             int
				program, secrets string
				clients          []string // the files that clients may have at this point
			}{
				{1, oldServer, step1, []string{before}},
				{2, oldServer, step1, []string{before}},
				{3, oldServer, step1, []string{before, step3}},
				{1, newServer, step2, []string{before, step2, step3}},
				{2, oldServer, step2, []string{before, step2, step3}},
				{3, newServer, step2, []string{before, step2, step3}},
				{1, newServer, step3, []string{step2, step3}},
				{2, oldServer, step3, []string{step2, step3}},
			} {
				r.restart(change.node, change.program, change.secrets)
				for _, secrets := range change.clients {
					r.wantLock(change.node, secrets)
				}
			}
		})
	}
}

// secretRotation is a cluster in which each node has its own file of client and cluster secrets.
type secretRotation struct {
	*cluster.Cluster
	t           *testing.T
	dir, ticket string
}

func newSecretRotation(t *testing.T, release cluster.Release, secrets string) *secretRotation {
	program := release.Program(t, "ticketd")
	c := cluster.ForTest(t, cluster.Options{Program: program, Nodes: 3})
	r := &secretRotation{c, t, t.TempDir(), release.Program(t, "ticket")}
	for node := 1; node <= c.Size(); node++ {
		r.configure(node, program, secrets)
	}
	require.NoError(t, c.StartAll())
	return r
}

func (r *secretRotation) write(name, text string) string {
	path := filepath.Join(r.dir, name)
	require.NoError(r.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (r *secretRotation) configure(node int, program, secrets string) {
	path := r.write(fmt.Sprint("node", node), secrets)
	r.SetCommand(node, cluster.Command{Program: program, Args: []string{"--auth-token-file", path, "--cluster-secret-file", path}})
}

// restart is stricter than the reload that would do: the node and the others have to
// authenticate each other again.
func (r *secretRotation) restart(node int, program, secrets string) {
	r.t.Helper()
	r.t.Logf("node %d restarts as %s with %q", node, program, secrets)
	require.NoError(r.t, r.Kill(node))
	r.configure(node, program, secrets)
	require.NoError(r.t, r.Start(node))
	for n := 1; n <= r.Size(); n++ {
		require.Eventually(r.t, fmt.Sprintf("node %d to reach both others", n), func() bool {
			code, metrics, err := r.AdminGet(patiently(r.t), n, "/metrics")
			return err == nil && code == http.StatusOK && strings.Contains(metrics, "ticketd_peers_connected 2\n") && r.Ready(patiently(r.t), n)
		})
	}
}

// wantLock has the release's ticket take a lock with this file, beginning at node.
func (r *secretRotation) wantLock(node int, secrets string) {
	r.t.Helper()
	addrs := slices.Concat(r.Addrs()[node-1:], r.Addrs()[:node-1])
	args := []string{"--addr", strings.Join(addrs, ","), "--auth-token-file", r.write("client", secrets), "run", "k", "--wait", "2m", "--", "true"}
	if got := run(r.t, exec.Command(r.ticket, args...)); got.end != succeeded {
		r.t.Fatalf("a client with %q: %s: %s", secrets, got.end, got.stderr)
	}
	// A client that one node turns away may still succeed at the next.
	_, metrics, err := r.AdminGet(patiently(r.t), node, "/metrics")
	if err != nil || !strings.Contains(metrics, `ticketd_handshake_failures_total{why="digest"} 0`+"\n") {
		r.t.Fatalf("node %d has refused a client with %q (%v)", node, secrets, err)
	}
}
