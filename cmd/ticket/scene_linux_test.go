package main

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/cmd/ticket/internal/guard"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

func init() {
	if filepath.Base(os.Args[0]) == "work" {
		work(os.Args[1])
		syscall.Exit(0)
	}
	// As in TestMain, but signal.Ignored does not know about these.
	ignored, _ := strconv.ParseUint(procStatus(os.Getpid(), "SigIgn"), 16, 64)
	for _, s := range []syscall.Signal{syscall.SIGTSTP, syscall.SIGTTIN} {
		if ignored&(1<<(s-1)) != 0 && os.Getenv(beTicket) == "" {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
}

// work is the guarded program of a scene. Every 10 ms it appends its token and the
// time to the file "log", until that is removed. Its manner says when else it exits:
//
//	brief     after ten lines
//	plain     when a signal kills it
//	slow      twenty lines after a stop signal
//	stubborn  never
//	parent    never; like a job runner, it has a stubborn child, and passes no signal on
func work(manner string) {
	note := func(event string) {
		f, err := os.OpenFile("log", os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			os.Exit(1)
		}
		defer f.Close()
		fmt.Fprintln(f, os.Getenv("TICKET_TOKEN"), int64(guard.Now()), os.Getpid(), event)
	}
	signals, left := make(chan os.Signal, 256), -1
	switch manner {
	case "brief":
		left = 10
	case "slow", "stubborn", "parent":
		for _, s := range forwardable() {
			signal.Notify(signals, s)
		}
	}
	if manner == "parent" {
		note("parent")
		if exec.Command("work", "stubborn").Start() != nil {
			os.Exit(1)
		}
	} else {
		note("start")
	}
	for tick := time.Tick(10 * time.Millisecond); left != 0; left-- {
		select {
		case <-tick:
			note("work")
		case s := <-signals:
			note(got(s.(syscall.Signal)))
			if manner == "slow" && guard.IsStop(s) {
				left = 20
			}
		}
	}
	note("done")
}

func got(s syscall.Signal) string { return fmt.Sprintf("signal-%d", s) }

// forwardable omits job control, which has its own tests.
func forwardable() []syscall.Signal {
	list := []syscall.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2,
		syscall.SIGABRT, syscall.SIGALRM, syscall.SIGVTALRM, syscall.SIGWINCH, syscall.SIGIO, syscall.SIGPWR,
		syscall.SIGXCPU, syscall.SIGXFSZ, syscall.SIGTRAP, syscall.SIGSYS, syscall.SIGSEGV,
	}
	for s := syscall.Signal(35); s <= 64; s++ {
		list = append(list, s)
	}
	return list
}

// scene is a server and a directory in which scripts can call ticket and work. The
// default lease is an hour, so no deadline matters unless a test sets one.
type scene struct {
	*testing.T
	server *cluster.Server
	dir    string
}

type entry struct {
	token uint64
	at    time.Duration
	pid   int
	event string
}

func newScene(t *testing.T) *scene {
	t.Parallel()
	return sceneAround(t, serve(t))
}

// newSceneWithProcess is for a test that sends signals to the server.
func newSceneWithProcess(t *testing.T) *scene {
	t.Parallel()
	return sceneAround(t, serveProcess(t))
}

func sceneAround(t *testing.T, server *cluster.Server) *scene {
	s := &scene{t, server, t.TempDir()}
	self, err := os.Executable()
	s.must(err)
	s.must(os.Symlink(program(t), s.path("ticket")))
	s.must(os.Symlink(self, s.path("work")))
	s.must(os.WriteFile(s.path("log"), nil, 0o600))
	return s
}

func (s *scene) must(err error) { s.Helper(); require.NoError(s, err) }

func (s *scene) path(name string) string { return filepath.Join(s.dir, name) }

func (s *scene) read(name string) string {
	text, _ := os.ReadFile(s.path(name))
	return string(text)
}

func (s *scene) awaitFile(name, want string) {
	s.Helper()
	require.Eventually(s.T, name+" is written", func() bool { return strings.HasSuffix(s.read(name), "\n") })
	if text := strings.TrimSpace(s.read(name)); text != want {
		s.Fatalf("%s contains %q, want %q", name, text, want)
	}
}

// command prepares a shell command, which replaces the shell.
func (s *scene) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(s.Context(), "/bin/sh", "-c", "exec "+line)
	cmd.Dir, cmd.SysProcAttr = s.dir, &syscall.SysProcAttr{Setsid: true}
	cmd.Env = append(ticket(s.T, s.server).Env, "PATH="+s.dir+":"+os.Getenv("PATH"), "TICKET_LEASE=1h", "TICKET_WAIT=1h", "HISTFILE=")
	return cmd
}

func (s *scene) launch(cmd *exec.Cmd) *exec.Cmd {
	s.Helper()
	s.must(cmd.Start())
	s.Cleanup(func() { cmd.Wait() }) // the end of the test's context has killed it
	return cmd
}

func (s *scene) start(line string) *exec.Cmd { return s.launch(s.command(line)) }

func (s *scene) wantEnd(cmd *exec.Cmd, want string) {
	s.Helper()
	s.awaitExit(cmd.Process.Pid)
	cmd.Wait()
	if end := cmd.ProcessState.String(); end != want {
		s.Fatalf("%q ended with %q, want %q", cmd.Args[2], end, want)
	}
}

// entries returns the lines of the log with this event, or all for "".
func (s *scene) entries(event string) (list []entry) {
	for line := range strings.Lines(s.read("log")) {
		if !strings.HasSuffix(line, event+"\n") {
			continue
		}
		var e entry
		_, err := fmt.Sscan(line, &e.token, &e.at, &e.pid, &e.event)
		s.must(err)
		list = append(list, e)
	}
	return list
}

func (s *scene) await(event string) entry {
	s.Helper()
	require.Eventually(s.T, "the log shows "+event, func() bool { return strings.Contains(s.read("log"), event+"\n") })
	return s.entries(event)[0]
}

// awaitWork waits for ten more lines.
func (s *scene) awaitWork() {
	s.Helper()
	count := func() int { return strings.Count(s.read("log"), "work\n") }
	before := count()
	require.Eventually(s.T, "the work continues", func() bool { return count() >= before+10 })
}

// signalsOf returns the signals that a worker has noted.
func (s *scene) signalsOf(pid int) (events []string) {
	for _, e := range s.entries("") {
		if e.pid == pid && strings.HasPrefix(e.event, "signal-") {
			events = append(events, e.event)
		}
	}
	return events
}

// wantSignals waits for a worker to note these signals, and checks that it has had no others.
func (s *scene) wantSignals(pid int, signals ...syscall.Signal) {
	s.Helper()
	var want []string
	for _, sig := range signals {
		want = append(want, got(sig))
	}
	require.Eventually(s.T, fmt.Sprint("the worker has had ", signals), func() bool { return len(s.signalsOf(pid)) >= len(want) })
	s.awaitWork()
	if have := s.signalsOf(pid); !slices.Equal(have, want) {
		s.Errorf("the worker has had %v, want %v", have, want)
	}
}

func (s *scene) wantCount(event string, want int) {
	s.Helper()
	if n := len(s.entries(event)); n != want {
		s.Errorf("the log shows %s %d times, want %d", event, n, want)
	}
}

// wantOnce checks that a worker gets sig only once. Each try starts a stubborn worker and signals several processes.
// The guard merges only the copies that it learns of within 30 ms, and the tests beside this one can keep a process
// from running for that long. One good try proves too little, because the kernel merges two signals for a worker that
// has not run in between.
func (s *scene) wantOnce(sig syscall.Signal, try func()) {
	s.Helper()
	const goodTries, triesMax = 5, 15
	good := 0
	for range triesMax {
		s.must(os.Truncate(s.path("log"), 0))
		try()
		worker := s.await(got(sig)).pid
		s.awaitWork()
		s.must(syscall.Kill(worker, syscall.SIGKILL))
		s.awaitExit(worker)
		if len(s.entries(got(sig))) == 1 {
			good++
		}
		if good == goodTries {
			return
		}
	}
	s.Errorf("%s arrived more than once in %d of %d tries", got(sig), triesMax-good, triesMax)
}

func exited(pid int) bool { return zombie(pid) || reaped(pid) }

func (s *scene) awaitExit(pid int) {
	s.Helper()
	require.Eventually(s.T, fmt.Sprint("process ", pid, " has exited"), func() bool { return exited(pid) })
}

// procStatus is a field of /proc/PID/status.
func procStatus(pid int, field string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+field+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

func (s *scene) awaitSuspended(pid int) {
	s.Helper()
	require.Eventually(s.T, "the process is suspended", func() bool { return strings.HasPrefix(procStatus(pid, "State"), "T") })
}

// ancestor finds the nearest process with this name above a worker of the scene.
func (s *scene) ancestor(pid int, name string) int {
	s.Helper()
	for procStatus(pid, "Name") != name {
		if pid, _ = strconv.Atoi(procStatus(pid, "PPid")); pid <= 1 || pid == os.Getpid() {
			s.Fatalf("no ancestor is called %s", name)
		}
	}
	return pid
}

const nextHolder = "ticket run k -- work brief"

// queue starts the next holder and waits until it is in the queue.
func (s *scene) queue() *exec.Cmd {
	s.Helper()
	next := s.start(nextHolder)
	require.Eventually(s.T, "the next holder waits", func() bool { return hasWaiter(s.T, s.server) })
	return next
}

// wantNoOverlap waits for the next holder, and checks that the holders took turns.
func (s *scene) wantNoOverlap(next *exec.Cmd) {
	s.Helper()
	s.wantEnd(next, "exit status 0")
	turns := slices.CompactFunc(s.entries(""), func(a, b entry) bool { return a.token == b.token })
	if len(turns) < 2 {
		s.Fatalf("only %d holders have worked", len(turns))
	}
	for i, e := range turns[1:] {
		if e.token < turns[i].token {
			s.Fatalf("holder %d worked %v after holder %d had started", e.token, e.at-turns[i].at, turns[i].token)
		}
	}
}
