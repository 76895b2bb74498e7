//go:build compat

package compat

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/test/kit/cluster"
)

// Release 1.1.0 can neither release later nor name the holder in a refusal.
func TestTicketMakesUpForWhatRelease110Lacks(t *testing.T) {
	t.Parallel()
	s := cluster.StartServer(t, cluster.Command{Program: cluster.Release110.Program(t, "ticketd"), Args: []string{"--memory"}}.Standalone())
	ticket := func(code int, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), cluster.Build(t, "ticketing/cmd/ticket"), args...)
		cmd.Env = append(cmd.Environ(), "TICKET_ADDR="+s.Addr, "TICKET_HTTP="+s.HTTP)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code {
			t.Fatalf("%q: %v, want exit code %d: %s", args, err, code, out)
		}
		return strings.TrimSpace(string(out))
	}
	token := ticket(0, "acquire", "held", "--lease=1h", "--note=backup")
	ticket(75, "release", "held", token, "--after=1m")
	if got := ticket(75, "acquire", "held", "--wait=0"); !strings.Contains(got, "held by backup for ") {
		t.Errorf("the refusal is %q", got)
	}

	began := time.Now()
	if got := ticket(0, "run", "job", "--at-least=1s", "--no-linger", "--", "true"); got != "" || time.Since(began) < time.Second {
		t.Errorf("--no-linger ended after %v, and printed %q", time.Since(began), got)
	}
	ticket(0, "acquire", "job", "--wait=0")
}

// ticket asks whether the server has been upgraded since the grant. No answer is no reason to exit.
func TestNoLingerWaitsWhileRelease110IsSilent(t *testing.T) {
	t.Parallel()
	s := cluster.StartServer(t, cluster.Command{Program: cluster.Release110.Program(t, "ticketd"), Args: []string{"--memory"}}.Standalone())
	defer s.Signal(syscall.SIGCONT)
	cmd := exec.CommandContext(t.Context(), cluster.Build(t, "ticketing/cmd/ticket"), "run", "job", "--addr="+s.Addr,
		"--at-least=7s", "--no-linger", "--", "sh", "-c", fmt.Sprint("kill -STOP ", s.PID()))
	// Only a ticket that has waited sends a plain release.
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "job not released") {
		t.Errorf("%v: %s", err, out)
	}
}
