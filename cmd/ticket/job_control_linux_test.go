package main

import (
	"io"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/test/kit/need"
	"ticketing/test/kit/terminal"
)

const (
	ctrlC = "\x03"
	ctrlZ = "\x1a"

	interactiveBash = "bash --norc --noprofile --noediting -i"
)

// keyboard types at a terminal.
type keyboard func(keys string)

// inTerminal starts line as the first process of a new terminal.
func (s *scene) inTerminal(line string) (*exec.Cmd, keyboard) {
	master, slave := terminal.Open(s.T)
	cmd := s.command(line)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr.Setctty = slave, slave, slave, true
	go io.Copy(io.Discard, master)
	return s.launch(cmd), func(keys string) {
		_, err := master.WriteString(keys)
		s.must(err)
	}
}

func (s *scene) inTmux(line string) keyboard {
	const tmux = "env SHELL=/bin/sh tmux -S tmux.socket -f /dev/null "
	s.must(s.command(tmux + "new-session -d " + line).Run())
	s.Cleanup(func() {
		end := exec.Command("tmux", "-S", "tmux.socket", "kill-server")
		end.Dir = s.dir
		s.must(end.Run())
	})
	return func(keys string) { s.must(inEnv(s.command(tmux+`send-keys -l "$KEYS"`), "KEYS="+keys).Run()) }
}

// atPrompt runs a test at the prompt of bash, and with NIGHTLY=1 in tmux too.
func atPrompt(t *testing.T, name string, test func(*scene, keyboard)) {
	need.Program(t, "bash")
	t.Run(name, func(t *testing.T) {
		s := newScene(t)
		_, press := s.inTerminal(interactiveBash)
		test(s, press)
	})
	t.Run(name+" in tmux", func(t *testing.T) {
		need.Nightly(t)
		need.Program(t, "tmux")
		s := newScene(t)
		test(s, s.inTmux(interactiveBash))
	})
}

// awaitSupervised returns the worker once a signal has passed through ticket and the
// guard, which proves that both are past their start.
func (s *scene) awaitSupervised() int {
	worker := s.await("start").pid
	s.must(syscall.Kill(s.ancestor(worker, "ticket"), syscall.SIGWINCH))
	s.await(got(syscall.SIGWINCH))
	return worker
}

var placements = map[string]string{
	"alone":             "ticket run k -- work slow\n",
	"before a pipe":     "ticket run k -- work slow | cat\n",
	"after a pipe":      "sleep 1000 | ticket run k -- work slow\n",
	"in a shell script": "sh -c 'ticket run k -- work slow; true'\n",
}

func TestJobControl(t *testing.T) {
	t.Parallel()
	for name, line := range placements {
		atPrompt(t, name, func(s *scene, press keyboard) {
			press(line)
			worker := s.awaitSupervised()
			next := s.queue()
			for _, round := range []string{"first", "second"} {
				press(ctrlZ)
				s.awaitSuspended(worker)
				press("echo $? >" + round + "; fg\n")
				s.awaitFile(round, "148")
				s.awaitWork()
			}
			press(ctrlC)
			s.wantNoOverlap(next)
			s.wantCount("done", 2)
		})
	}
}

func TestCtrlCArrivesOnce(t *testing.T) {
	need.Nightly(t)
	for name, line := range placements {
		atPrompt(t, name, func(s *scene, press keyboard) {
			s.wantOnce(syscall.SIGINT, func() {
				press(strings.Replace(line, "slow", "stubborn", 1))
				s.awaitSupervised()
				press(ctrlC)
			})
		})
	}
}

func TestAtAPrompt(t *testing.T) {
	t.Parallel()
	atPrompt(t, "Ctrl-C ends a loop", func(s *scene, press keyboard) {
		press("for i in 1 2 3; do ticket run k -- work plain; done\n")
		worker := s.await("start").pid
		next := s.queue()
		press(ctrlC)
		s.awaitExit(worker)
		press("echo $? >code\n")
		s.awaitFile("code", "130")
		s.wantNoOverlap(next)
		s.wantCount("start", 2)
	})
	atPrompt(t, "bg", func(s *scene, press keyboard) {
		press(placements["alone"])
		worker := s.awaitSupervised()
		press(ctrlZ)
		s.awaitSuspended(worker)
		press("bg\n")
		s.awaitWork()
		next := s.queue()
		press("kill -INT %1\n")
		s.wantNoOverlap(next)
	})
	atPrompt(t, "a background command reads after fg", func(s *scene, press keyboard) {
		press("ticket run k -- sh -c 'read x; echo $x >typed' & wait; fg\nhello\n")
		s.awaitFile("typed", "hello")
	})
	atPrompt(t, "a pager keeps the terminal", func(s *scene, press keyboard) {
		press("ticket run k -- sh -c 'echo; exec work plain' | sh -c 'read x; read x </dev/tty; echo $x >typed'\nhello\n")
		s.awaitFile("typed", "hello")
	})
}

func TestDeadlinesAtAPrompt(t *testing.T) {
	need.Nightly(t)
	for name, rest := range map[string]string{"alone": "\n", "in a pipeline": " | cat\n"} {
		atPrompt(t, "fg after the lease "+name, func(s *scene, press keyboard) {
			press("set -o pipefail; ticket run k --lease=4s -- work stubborn" + rest)
			s.awaitSupervised()
			press(ctrlZ)
			s.wantNoOverlap(s.start(nextHolder))
			resumed := time.Now()
			press("fg; echo $? >code\n")
			s.awaitFile("code", "76")
			if grace := time.Since(resumed); grace < 2*time.Second {
				s.Errorf("killed after only %v", grace)
			}
			s.wantCount(got(syscall.SIGTERM), 1)
		})
		atPrompt(t, "a script handles Ctrl-C and leaves a child "+name, func(s *scene, press keyboard) {
			press(`ticket run k -- sh -c 'trap "exit 1" INT; work slow & wait'` + rest)
			s.awaitSupervised()
			next := s.queue()
			press(ctrlC)
			s.wantNoOverlap(next)
		})
	}
}

// As under docker run -it.
func TestCtrlZHasNoEffectWhereNobodyCanTypeFg(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"alone", "in a shell script"} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			cmd, press := s.inTerminal(placements[name])
			worker := s.awaitSupervised()
			press(ctrlZ)
			s.awaitWork()
			s.must(syscall.Kill(s.ancestor(worker, "ticket"), syscall.SIGINT))
			s.wantEnd(cmd, "exit status 0")
			s.wantCount(got(syscall.SIGINT), 1)
		})
	}
}
