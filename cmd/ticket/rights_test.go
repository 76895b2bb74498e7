package main

import (
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/test/kit/tempdir"
)

func TestCommandsWithANamedSecret(t *testing.T) {
	t.Parallel()
	s := serveProcess(t, "--rights-file", tempdir.PrivateFile(t, "[team-a]\nsecrets = ['alpha']\nwrite = ['a/']"))
	secret := "--auth-token-file=" + tempdir.PrivateFile(t, "alpha\n")
	for _, step := range []struct {
		args string
		code int
		want string
	}{
		{"acquire a/x --note job --lease 1h", 0, ""},
		{"acquire --lease=30s a/x -n", exit.NotAcquired, "held by job for "},
		{"locks", 0, "team-a: job"},
		{"watch a/x --count 1", 0, "held by team-a: job"},
		{"force-release a/x", 0, "released"},
		{"history", 0, "team-a: job"},
		{"run b/x --wait forever -E 0 -q -- true", exit.Usage, "permission denied"},
		{"run b/x -n -E 0 -q -- true", exit.Usage, "permission denied"},
		{"acquire b/x --lease 1h", exit.Usage, "permission denied"},
		{"acquire b/x --lease 1h --holder-id job", exit.Usage, "permission denied"},
		{"watch b/x", exit.No, "no read right"},
		// A script would repeat these after 75, which says that no server has answered.
		{"renew b/x 7", exit.No, "not renewed"},
		{"renew b/x --holder-id job --lease 1h", exit.No, "permission denied"},
		{"release b/x --holder-id job", exit.No, "permission denied"},
	} {
		stdout, stderr := wantCode(t, ticket(t, s, append([]string{secret}, strings.Fields(step.args)...)...), step.code)
		if !strings.Contains(stdout+stderr, step.want) {
			t.Errorf("%s: want %q in %s%s", step.args, step.want, stdout, stderr)
		}
	}
}
