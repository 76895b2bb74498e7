package main

import (
	"encoding/json"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"ticketing/cmd/ticket/internal/exit"
)

func inEnv(cmd *exec.Cmd, env ...string) *exec.Cmd {
	cmd.Env = append(cmd.Env, env...)
	return cmd
}

// With --json, every command writes JSON to both streams.
func TestJSONEverywhere(t *testing.T) {
	t.Parallel()
	s := serve(t)
	front := changes(t, s, false)
	lock := take(t, s, "held", time.Second, time.Hour)
	for _, c := range []struct {
		args           string
		code           int
		stdout, stderr string // must be in there
	}{
		{"acquire k --lease=1h", 0, `"token":"`, ""},
		{"acquire --lease=30s k --wait=x", exit.Usage, "", `"exit_code":2`},
		{"acquire --lease=30s held --wait=0s", exit.NotAcquired, "", `","exit_code":75,"reason":"held"}`},
		{"run held --wait=0s -- true", exit.NotAcquired, "", `"exit_code":75`},
		{"run r -- false", 1, "", ""},
		{"run r -- no-such-command", exit.NoCommand, "", `"exit_code":127`},
		{"release held 1", exit.No, "", `"exit_code":1`},
		{"release held " + strconv.FormatUint(lock.Token(), 10), 0, `"released":true`, ""},
		{"status", 0, `"role"`, ""},
		{"locks", 0, `"key"`, ""},
		{"locks --limit=0", exit.No, "", `"error"`},
		{"force-release k", 0, `"released":true`, ""},
		{"upgrade", 0, `"upgraded":true`, ""},
		{"replace-store 2 abc", 0, `"store":"abc"`, ""},
	} {
		args := append([]string{"--json"}, strings.Fields(c.args)...)
		stdout, stderr := wantCode(t, inEnv(ticket(t, s, args...), "TICKET_HTTP="+front), c.code)
		for got, want := range map[string]string{stdout: c.stdout, stderr: c.stderr} {
			if got != "" && !json.Valid([]byte(got)) || !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s: got %q, want JSON with %q", c.args, got, want)
			}
		}
	}
}

func TestJSONOfALostLock(t *testing.T) {
	t.Parallel()
	s := serve(t)
	_, stderr := wantCode(t, ticket(t, s, "--json", "run", "k", expiringLease, "--no-keep", "--", "sleep", "100"), exit.Lost)
	lines := strings.Split(strings.TrimSpace(stderr), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], `"message":"lock lost`) || !strings.Contains(lines[1], `"exit_code":76`) {
		t.Errorf("got %q", stderr)
	}
	for _, line := range lines {
		if !json.Valid([]byte(line)) {
			t.Errorf("not JSON: %q", line)
		}
	}
}
