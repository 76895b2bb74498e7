package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// leaveBehind starts a job that runs the shell line, and queues the next holder. Then it lets the job's command exit with 7.
// It returns the worker's process id, and a function that checks the end of both holders.
func (s *scene) leaveBehind(flags, line string) (worker int, wantHandOver func()) {
	first := s.start(`ticket run k ` + flags + ` -- sh -c '` + line + ` until [ -e exit ]; do sleep 0.01; done; exit 7' 2>errors`)
	worker = s.await("start").pid
	next := s.queue()
	s.must(os.WriteFile(s.path("exit"), nil, 0o600))
	return worker, func() {
		s.wantEnd(first, "exit status 7")
		s.wantNoOverlap(next)
	}
}

func TestLeftoversEndBeforeTheNextHolderStarts(t *testing.T) {
	t.Parallel()
	need.Program(t, "setsid")
	need.Program(t, "timeout")
	for name, c := range map[string]struct{ flags, line string }{
		"child":            {"", "work plain &"},
		"slow child":       {"", "work slow &"},
		"grandchild":       {"", "(work slow; true) &"},
		"in another group": {"", "timeout 1000 work plain &"},
		"daemon":           {"--end-leftovers", "(setsid work slow &);"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			worker, wantHandOver := s.leaveBehind(c.flags, c.line)
			wantHandOver()
			s.wantCount("done", 1+strings.Count(c.line, "slow"))
			first, _, _ := strings.Cut(s.read("errors"), "\n")
			if !strings.Contains(first, "ending what the command has left running") || !strings.Contains(first, fmt.Sprintf(`"work" (pid %d)`, worker)) {
				t.Errorf("process %d is not named as ended: %q", worker, s.read("errors"))
			}
		})
	}
}

func TestADaemonOutlivesAFailedCommand(t *testing.T) {
	t.Parallel()
	need.Program(t, "setsid")
	for name, job := range map[string]string{"alone": "", "beside a job": "sleep 1000 &"} {
		line := `ticket run k -- sh -c '` + job + ` setsid work stubborn & until [ -s log ]; do sleep 0.01; done; exit 7' 2>errors`
		for where, start := range map[string]func(*scene) *exec.Cmd{
			"":               func(s *scene) *exec.Cmd { return s.start(line) },
			" on a terminal": func(s *scene) *exec.Cmd { cmd, _ := s.inTerminal(line); return cmd },
		} {
			t.Run(name+where, func(t *testing.T) {
				s := newScene(t)
				s.wantEnd(start(s), "exit status 7")
				wantFree(t, ticket(t, s.server))
				s.wantSignals(s.await("start").pid)
				if said := s.read("errors"); strings.Contains(said, "work") || strings.Contains(said, `"sleep"`) != (job != "") {
					t.Errorf("ticket printed %q", said)
				}
			})
		}
	}
}

func TestALeftoverThatKeepsTheLockIsNamed(t *testing.T) {
	s := newScene(t)
	worker, wantHandOver := s.leaveBehind("", "sleep 1000 & work stubborn &")
	require.Eventually(t, "ticket names the process that it waits for", func() bool {
		_, awaited, _ := strings.Cut(s.read("errors"), "still waiting for ")
		return strings.Contains(awaited, fmt.Sprintf(`"work" (pid %d)`, worker))
	})
	s.must(syscall.Kill(worker, syscall.SIGKILL))
	wantHandOver()
}

func TestEndLeftoversIsSilentWithoutLeftoversOrWhenOff(t *testing.T) {
	s := newScene(t)
	s.wantEnd(s.start(`ticket run k --end-leftovers -- true 2>errors`), "exit status 0")
	s.wantEnd(s.start(`ticket run k -- false 2>>errors`), "exit status 1")
	s.wantEnd(s.start(`ticket run k --end-leftovers=false -- sh -c 'work plain & exit 7' 2>>errors`), "exit status 7")
	s.awaitWork()
	if text := s.read("errors"); text != "" {
		t.Errorf("ticket printed %q", text)
	}
}
