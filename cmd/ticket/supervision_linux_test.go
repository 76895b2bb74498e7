package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestAStoppedCommandHoldsTheLockUntilItsDescendantsExit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		needs, line string
		signal      syscall.Signal
		end         string
	}{
		"child":                     {"sh", `ticket run k -- sh -c 'work slow; true'`, syscall.SIGTERM, "exit status 143"},
		"shell exits with 0":        {"sh", `ticket run k -- sh -c 'trap "exit 0" TERM; work slow & wait'`, syscall.SIGTERM, "exit status 0"},
		"child that ignores SIGINT": {"sh", `ticket run k -- sh -c 'work plain & exec sleep 1000'`, syscall.SIGINT, diedOfSIGINT},
		"daemon":                    {"setsid", `ticket run k -- sh -c '(setsid work slow &); exec sleep 1000'`, syscall.SIGTERM, "exit status 143"},
		"SIGHUP and a session":      {"setsid", `ticket run k -- sh -c 'setsid work slow & wait'`, syscall.SIGHUP, "exit status 129"},
		"nested":                    {"sh", `ticket run outer -- ticket run k -- work slow`, syscall.SIGTERM, "exit status 0"},
		"timeout":                   {"timeout", `timeout 1000 ticket run k -- sh -c 'work slow; true'`, syscall.SIGTERM, "exit status 143"},
	} {
		t.Run(name, func(t *testing.T) {
			need.Program(t, c.needs)
			s := newScene(t)
			first := s.start(c.line)
			s.await("start")
			next := s.queue()
			s.must(first.Process.Signal(c.signal))
			s.wantEnd(first, c.end)
			s.wantNoOverlap(next)
			s.wantCount("done", 1+strings.Count(c.line, "slow"))
		})
	}
}

// As Celery and gunicorn do, the program lets its child work on. The child is stopped only when its parent has gone.
func TestAProgramDecidesAboutItsChildren(t *testing.T) {
	t.Parallel()
	const hup, term, usr1 = syscall.SIGHUP, syscall.SIGTERM, syscall.SIGUSR1
	for name, c := range map[string]struct {
		command    string
		send, want []syscall.Signal
		scriptDies bool
	}{
		"alone":                    {`work parent`, []syscall.Signal{hup, usr1, term, term}, []syscall.Signal{hup, usr1, term, term}, false},
		"under an inner ticket":    {`ticket run inner -- work parent`, []syscall.Signal{hup, term}, []syscall.Signal{hup, term}, false},
		"in a script with a trap":  {`sh -c 'trap : HUP TERM; work parent; true'`, []syscall.Signal{hup, term}, []syscall.Signal{hup, term}, false},
		"in a script":              {`sh -c 'work parent; true'`, []syscall.Signal{term}, []syscall.Signal{term}, true},
		"in the script of another": {`sh -c './script; true'`, []syscall.Signal{term}, []syscall.Signal{term}, true},
		"in a script that hung up": {`./script`, []syscall.Signal{hup}, []syscall.Signal{hup, term}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.must(os.WriteFile(s.path("script"), []byte("#!/bin/sh\nwork parent\ntrue\n"), 0o700))
			first := s.start("ticket run k -- " + c.command + " 2>errors")
			parent, child := s.await("parent").pid, s.await("start").pid
			for i, sig := range c.send {
				s.must(first.Process.Signal(sig))
				require.Eventually(t, "the signal has arrived", func() bool { return len(s.signalsOf(parent)) > i })
			}
			if c.scriptDies {
				s.awaitText("errors", "the command has ended")
			}
			s.wantSignals(parent, c.want...)
			s.wantSignals(child)
			s.must(syscall.Kill(parent, syscall.SIGKILL))
			s.wantSignals(child, term)
			wantCode(t, s.command("ticket acquire --lease=30s k -n"), 75)
			s.must(syscall.Kill(child, syscall.SIGKILL))
			s.awaitExit(first.Process.Pid)
			wantFree(t, ticket(t, s.server))
		})
	}
}

func TestAKilledTicketStopsAllThatHaveNotHadSIGTERM(t *testing.T) {
	s := newScene(t)
	first := s.start("ticket run k -- work parent")
	parent, child := s.await("parent").pid, s.await("start").pid
	s.must(first.Process.Signal(syscall.SIGTERM))
	s.wantSignals(parent, syscall.SIGTERM)
	s.must(first.Process.Kill())
	s.wantSignals(child, syscall.SIGTERM)
	s.wantSignals(parent, syscall.SIGTERM)
}

// The first step never ends by itself, and the second must not start.
func TestACancelledScriptStopsAtOnce(t *testing.T) {
	t.Parallel()
	need.Program(t, "bash")
	need.Program(t, "make")
	const steps = "work plain; work brief"
	for name, command := range map[string]string{
		"script":             `sh -c '` + steps + `'`,
		"script with a trap": `bash -c 'trap "exit 1" INT TERM; ` + steps + `'`,
		"make":               `make -s`,
		"make with a trap":   `make -s trapped`,
		"make in a script":   `sh -c 'make -s; work brief'`,
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.must(os.WriteFile(s.path("Makefile"), []byte("all:\n\t"+steps+"\n\twork brief\ntrapped:\n\ttrap 'exit 1' INT TERM; "+steps+"\n"), 0o600))
			for sender, cancel := range map[string]func(ticket int) error{
				"docker stop":       func(ticket int) error { return syscall.Kill(ticket, syscall.SIGTERM) },
				"timeout or GitLab": func(ticket int) error { return syscall.Kill(-ticket, syscall.SIGTERM) },
				"GitHub":            func(ticket int) error { return syscall.Kill(ticket, syscall.SIGINT) },
			} {
				s.must(os.Truncate(s.path("log"), 0))
				job := s.start("ticket run k -- " + command)
				worker := s.await("start").pid
				s.must(cancel(job.Process.Pid))
				s.awaitExit(job.Process.Pid)
				if started := len(s.entries("start")); started != 1 || !exited(worker) {
					t.Errorf("%s: %d steps have started, and the first has ended: %v", sender, started, exited(worker))
				}
			}
		})
	}
}

func TestTheChildrenOfAKilledShellAreStopped(t *testing.T) {
	s := newScene(t)
	first := s.start(`ticket run k -- sh -c 'work slow; true'`)
	shell := s.ancestor(s.await("start").pid, "sh")
	next := s.queue()
	s.must(syscall.Kill(shell, syscall.SIGKILL))
	s.wantEnd(first, "exit status 137")
	s.wantNoOverlap(next)
}

func TestACommandThatExitsByItselfMayLeaveADaemon(t *testing.T) {
	s := newScene(t)
	s.wantEnd(s.start(`ticket run k -- sh -c 'work plain &'`), "exit status 0")
	wantFree(t, ticket(t, s.server))
	s.awaitWork()
}

// stuckPipe is full, and nobody reads it.
func stuckPipe(t *testing.T) *os.File {
	var fds [2]int
	if err := syscall.Pipe2(fds[:], syscall.O_CLOEXEC|syscall.O_NONBLOCK); err != nil {
		t.Fatal(err)
	}
	for err := error(nil); err == nil; {
		_, err = syscall.Write(fds[1], make([]byte, 4096))
	}
	if err := syscall.SetNonblock(fds[1], false); err != nil {
		t.Fatal(err)
	}
	w := os.NewFile(uintptr(fds[1]), "stuck")
	t.Cleanup(func() { w.Close(); syscall.Close(fds[0]) })
	return w
}

// failure is a way in which ticket stops renewing the lease.
type failure struct {
	signal syscall.Signal
	group  bool
	flags  string
	output func(*testing.T) *os.File
}

var failures = map[string]failure{
	"SIGKILL":              {signal: syscall.SIGKILL},
	"SIGKILL to the group": {signal: syscall.SIGKILL, group: true},
	"SIGSTOP":              {signal: syscall.SIGSTOP},
	"SIGSTOP to the group": {signal: syscall.SIGSTOP, group: true},
	"closed pipe":          {flags: "--no-keep --stop-before=1s", output: closedPipe},
	"stuck pipe":           {flags: "--no-keep --stop-before=1s", output: stuckPipe},
}

// inject starts a holder whose worker has its own session and survives SIGTERM, and
// makes it fail.
func (f failure) inject(s *scene) *exec.Cmd {
	need.Program(s, "setsid")
	cmd := s.command(fmt.Sprintf(`ticket run k %s %s -- sh -c 'setsid work stubborn & wait'`, expiringLease, f.flags))
	if f.output != nil {
		cmd.Stderr = f.output(s.T)
	}
	id := s.launch(cmd).Process.Pid
	s.await("start")
	if f.group {
		id = -id
	}
	s.must(syscall.Kill(id, f.signal))
	return cmd
}

func TestTheGuardEndsTheWorkWhenTicketFails(t *testing.T) {
	t.Parallel()
	for name, f := range failures {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			f.inject(s)
			s.awaitExit(s.await("start").pid)
		})
	}
}

func TestTheGuardEndsTheWorkBeforeTheNextHolderStarts(t *testing.T) {
	need.Nightly(t)
	for name, f := range failures {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			first := f.inject(s)
			s.wantNoOverlap(s.start(nextHolder))
			s.wantCount(got(syscall.SIGTERM), 1)
			if f.signal == syscall.SIGSTOP {
				s.must(first.Process.Signal(syscall.SIGCONT))
				s.wantEnd(first, "exit status 76")
			}
		})
	}
}

func TestACommandThatIsCutOffHasTimeToCleanUp(t *testing.T) {
	need.Nightly(t)
	s := newSceneWithProcess(t)
	first := s.start("ticket run k --lease=8s -- work slow")
	s.await("start")
	next := s.queue()
	s.must(s.server.Signal(syscall.SIGSTOP))
	s.await(got(syscall.SIGTERM))
	s.must(s.server.Signal(syscall.SIGCONT))
	s.wantEnd(first, "exit status 76")
	s.wantNoOverlap(next)
	s.wantCount("done", 2)
}

// The release is answered with "not held", but only because ticket has sent it late.
func TestACommandThatEndsInTimeSucceedsWhileTicketIsStopped(t *testing.T) {
	need.Nightly(t)
	s := newScene(t)
	first := s.start("ticket run k --lease=6s -- work slow")
	worker := s.await("start").pid
	s.must(first.Process.Signal(syscall.SIGSTOP))
	s.must(syscall.Kill(worker, syscall.SIGTERM))
	s.wantNoOverlap(s.start(nextHolder))
	s.must(first.Process.Signal(syscall.SIGCONT))
	s.wantEnd(first, "exit status 0")
}

// The bystander is ticket's child too, like the tee of a script that has run exec >(tee log) before exec ticket.
func TestTicketEndsTheWorkIfTheGuardDies(t *testing.T) {
	t.Parallel()
	for name, wrapper := range map[string]string{"sh": "", "setsid": "setsid", "timeout": "timeout 1000"} {
		t.Run(name, func(t *testing.T) {
			need.Program(t, name)
			s := newScene(t)
			first := s.start(`sh -c 'TICKET_TOKEN=0 work plain & exec ticket run k -- sh -c "` + wrapper + ` work stubborn; true"'`)
			require.Eventually(t, "both have started", func() bool { return len(s.entries("start")) == 2 })
			worker := slices.MaxFunc(s.entries("start"), func(a, b entry) int { return cmp.Compare(a.token, b.token) }).pid
			s.must(syscall.Kill(s.ancestor(worker, "lock-guard"), syscall.SIGKILL))
			s.wantEnd(first, "exit status 76")
			if !exited(worker) {
				t.Error("the work has outlived ticket")
			}
			s.awaitWork()
			s.wantEnd(s.start("ticket acquire --lease=30s k --wait=0s"), "exit status 75")
		})
	}
}

func TestEverySignalIsForwardedOnce(t *testing.T) {
	s := newScene(t)
	cmd := s.start("ticket run k -- work stubborn")
	worker := s.await("start").pid
	for _, sig := range forwardable() {
		s.must(cmd.Process.Signal(sig))
	}
	for _, sig := range forwardable() {
		s.await(got(sig))
	}
	s.must(cmd.Process.Signal(syscall.SIGTSTP))
	s.awaitSuspended(worker)
	s.must(cmd.Process.Signal(syscall.SIGCONT))
	s.awaitWork()
	for _, sig := range forwardable() {
		s.wantCount(got(sig), 1)
	}
}

func TestASignalToSeveralProcessesArrivesOnce(t *testing.T) {
	need.Nightly(t)
	s := newScene(t)
	likeSystemd := func(ticket, worker int) []int { return []int{ticket, s.ancestor(worker, "lock-guard"), worker} }
	likeTimeout := func(ticket, _ int) []int { return []int{ticket, -ticket} }
	for sig, targets := range map[syscall.Signal]func(int, int) []int{syscall.SIGTERM: likeSystemd, syscall.SIGHUP: likeTimeout} {
		s.wantOnce(sig, func() {
			cmd := s.start("ticket run k -- work stubborn")
			for _, id := range targets(cmd.Process.Pid, s.awaitSupervised()) {
				s.must(syscall.Kill(id, sig))
			}
		})
	}
}

// The server is suspended, so the release cannot finish before the signal is sent.
func TestSIGINTDuringTheReleaseIsNotSwallowed(t *testing.T) {
	need.Nightly(t) // the release gives up after some seconds
	s := newSceneWithProcess(t)
	cmd := s.start("ticket run k -- work slow")
	worker := s.await("start").pid
	guard := s.ancestor(worker, "lock-guard")
	s.must(s.server.Signal(syscall.SIGSTOP))
	s.must(syscall.Kill(worker, syscall.SIGTERM))
	require.Eventually(t, "the guard is collected", func() bool { return reaped(guard) })
	s.must(cmd.Process.Signal(syscall.SIGINT))
	s.must(s.server.Signal(syscall.SIGCONT))
	s.wantEnd(cmd, diedOfSIGINT)
	wantFree(t, ticket(t, s.server))
}

func TestAsProcess1(t *testing.T) {
	need.Nightly(t)
	if exec.Command(need.Program(t, "unshare"), "--pid", "--fork", "--mount-proc", "true").Run() != nil {
		need.Capability(t, "the right to create namespaces")
	}
	s := newScene(t)
	// One orphan is ticket's child, like those of docker exec; the other is the guard's.
	s.must(os.WriteFile(s.path("job"), []byte(`inner=$(true & echo $!)
		kill $1
		while [ -e /proc/$1 ] || [ -e /proc/$inner ]; do sleep 0.01; done
		work slow &
		until [ -e stop ]; do sleep 0.01; done
		kill 1; wait`), 0o600))
	first := s.start(`unshare --pid --fork --kill-child --mount-proc sh -c 'sleep 1000 & exec ticket run k -- sh job $!'`)
	s.await("start")
	next := s.queue()
	s.must(os.WriteFile(s.path("stop"), nil, 0o600))
	s.wantEnd(first, "exit status 143")
	s.wantNoOverlap(next)
	s.wantCount("done", 2)
}

func TestTheCommandInheritsEverythingButTheGuard(t *testing.T) {
	s := newScene(t)
	const show = `sh -c 'ls /proc/self/fd; env | grep -v -e ^TICKET_TOKEN= -e ^_= | sort; cat <&3' 3<input 7<input`
	s.must(os.WriteFile(s.path("input"), []byte("hello\n"), 0o600))
	want, _ := wantCode(t, s.command(show), 0)
	if have, _ := wantCode(t, s.command("ticket run k -- "+show), 0); have != want {
		t.Errorf("under ticket:\n%s\nwithout it:\n%s", have, want)
	}
}
