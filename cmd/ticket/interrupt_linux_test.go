package main

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/test/kit/require"
	"ticketing/test/kit/terminal"
)

// diedOfSIGINT is how os.ProcessState describes that end.
const diedOfSIGINT = "signal: interrupt"

// interrupters are the ways in which SIGINT arrives. Each prepares cmd before it
// starts, and returns the function that interrupts it.
var interrupters = map[string]func(*testing.T, *exec.Cmd) func() error{
	"kill": func(_ *testing.T, cmd *exec.Cmd) func() error {
		return func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	},
	"Ctrl-C": func(t *testing.T, cmd *exec.Cmd) func() error {
		master, slave := terminal.Open(t)
		cmd.ExtraFiles = []*os.File{slave}
		cmd.SysProcAttr.Setctty, cmd.SysProcAttr.Ctty = true, 3
		return func() error { _, err := master.WriteString("\x03"); return err }
	},
}

// startCat starts cmd and returns once its cat has echoed a line, which proves
// that the command is past its start. cat then waits for more.
func startCat(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	in, err := cmd.StdinPipe()
	if err == nil {
		_, err = in.Write([]byte("started\n"))
	}
	if err != nil {
		t.Fatal(err)
	}
	running(t, cmd)
}

func wantEndAfter(t *testing.T, interrupt func() error, cmd *exec.Cmd, want string) {
	t.Helper()
	if err := interrupt(); err != nil {
		t.Fatal(err)
	}
	cmd.Wait()
	if got := cmd.ProcessState.String(); got != want {
		t.Errorf("ended with %q, want %q; stderr: %s", got, want, cmd.Stderr)
	}
}

func TestAfterSIGINTTicketReleasesAndEndsLikeItsCommand(t *testing.T) {
	t.Parallel()
	for way, prepare := range interrupters {
		for name, c := range map[string]struct{ script, want string }{
			"dies":      {"exec cat", diedOfSIGINT},
			"exits 0":   {"trap 'exit 0' INT; cat; exit 1", "exit status 0"},
			"exits 7":   {"trap 'exit 7' INT; cat; exit 1", "exit status 7"},
			"exits 130": {"trap 'exit 130' INT; cat; exit 1", "exit status 130"},
		} {
			t.Run(way+"/"+name, func(t *testing.T) {
				s := serve(t)
				cmd := ticket(t, s, "run", "k", "--lease=1h", "--", "sh", "-c", c.script)
				interrupt := prepare(t, cmd)
				startCat(t, cmd)
				wantEndAfter(t, interrupt, cmd, c.want)
				wantFree(t, ticket(t, s))
			})
		}
	}
}

// Bash continues after SIGINT unless its child died of it.
func TestSIGINTEndsAShellLoop(t *testing.T) {
	t.Parallel()
	for way, prepare := range interrupters {
		t.Run(way, func(t *testing.T) {
			s := serve(t)
			cmd := inShell(t, "bash", `for job in cat true; do "$@" $job; done`, ticket(t, s, "run", "k", "--lease=1h", "--"))
			interrupt := prepare(t, cmd)
			startCat(t, cmd)
			wantEndAfter(t, interrupt, cmd, diedOfSIGINT)
			wantFree(t, ticket(t, s))
		})
	}
}

func TestSIGINTWhileWaitingKillsTicket(t *testing.T) {
	t.Parallel()
	for way, prepare := range interrupters {
		for _, args := range []string{"run k --wait=1h -- true", "acquire --lease=30s k --wait=1h"} {
			t.Run(way+"/"+args, func(t *testing.T) {
				s := serve(t)
				take(t, s, "k", patience, time.Hour)
				cmd := ticket(t, s, strings.Fields(args)...)
				cmd.Stderr = &bytes.Buffer{}
				interrupt := prepare(t, cmd)
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				require.Eventually(t, "ticket is in the queue", func() bool { return hasWaiter(t, s) })
				wantEndAfter(t, interrupt, cmd, diedOfSIGINT)
				require.Eventually(t, "ticket has left the queue", func() bool { return !hasWaiter(t, s) })
			})
		}
	}
}
