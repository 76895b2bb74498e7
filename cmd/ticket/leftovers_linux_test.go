package main

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// leaveBehind starts a job that runs the shell line, and queues the next holder. Then it lets the job's command exit with 7.
// It returns the worker's process id, and a function that checks the end of both holders.
func (s *scene) leaveBehind(line string) (worker int, wantHandOver func()) {
	first := s.start(`ticket run k --end-leftovers -- sh -c '` + line + ` until [ -e exit ]; do sleep 0.01; done; exit 7' 2>errors`)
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
	for name, line := range map[string]string{
		"child":      "work plain &",
		"slow child": "work slow &",
		"grandchild": "(work slow; true) &",
		"daemon":     "(setsid work slow &);",
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			worker, wantHandOver := s.leaveBehind(line)
			wantHandOver()
			s.wantCount("done", 1+strings.Count(line, "slow"))
			first, _, _ := strings.Cut(s.read("errors"), "\n")
			if !strings.Contains(first, "ending what the command has left running") || !strings.Contains(first, fmt.Sprintf(`"work" (pid %d)`, worker)) {
				t.Errorf("process %d is not named as ended: %q", worker, s.read("errors"))
			}
		})
	}
}

func TestALeftoverThatKeepsTheLockIsNamed(t *testing.T) {
	s := newScene(t)
	worker, wantHandOver := s.leaveBehind("sleep 1000 & work stubborn &")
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
	s.wantEnd(s.start(`ticket run k --end-leftovers=false -- sh -c 'work plain &' 2>>errors`), "exit status 0")
	s.awaitWork()
	if text := s.read("errors"); text != "" {
		t.Errorf("ticket printed %q", text)
	}
}
