package cluster

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func start(t *testing.T, script string, log *Log) *Process {
	t.Helper()
	p, err := Start(exec.Command("sh", "-c", script), log, func(line string) bool { return line == "ready" })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// What a process says just before its end is the reason for it.
func TestAProcessThatCannotStartSaysWhy(t *testing.T) {
	for range 100 {
		err := start(t, "echo the reason >&2; exit 3", &Log{}).AwaitReady()
		var exit *exec.ExitError
		if !errors.As(err, &exit) || exit.ExitCode() != 3 || !strings.Contains(err.Error(), "the reason") {
			t.Fatalf("error %v", err)
		}
	}
	if err := start(t, "echo well", &Log{}).AwaitReady(); err == nil || !strings.Contains(err.Error(), "exit status 0") {
		t.Errorf("it ended, was never ready, and the error is %v", err)
	}
	if _, err := Start(exec.Command("no-such-program"), &Log{}, nil); !errors.Is(err, exec.ErrNotFound) {
		t.Errorf("no such program: error %v", err)
	}
}

func TestTheReadyLineIsFound(t *testing.T) {
	long := "head -c 200000 /dev/zero | tr '\\0' x; echo;"
	for name, script := range map[string]string{
		"at once":          "echo ready; exec sleep 100",
		"in pieces":        "printf rea; sleep 0.01; echo dy; exec sleep 100",
		"after a long one": long + "echo ready; exec sleep 100",
	} {
		if err := start(t, script, &Log{}).AwaitReady(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A process lives on whatever it writes, and all of it is kept in the file.
func TestEverythingIsHeard(t *testing.T) {
	log := &Log{File: filepath.Join(t.TempDir(), "log")}
	for _, script := range []string{
		"echo ready; head -c 3000000 /dev/zero | tr '\\0' x; echo; echo first",
		"printf second",
		"echo third",
	} {
		if code := start(t, script, log).ExitCode(); code != 0 {
			t.Fatalf("%q ended with %d", script, code)
		}
	}
	end := "x\nfirst\nsecond\nthird\n"
	all, err := os.ReadFile(log.File)
	if want := 3000000 + len("ready\n") + len(end) - 1; err != nil || len(all) != want || !strings.HasSuffix(string(all), end) {
		t.Errorf("the file has %d bytes, want %d, and ends with %q; error %v", len(all), want, all[max(0, len(all)-30):], err)
	}
	if kept := log.String(); len(kept) > 2*logKeptBytes || !strings.HasSuffix(kept, end[2:]) {
		t.Errorf("%d bytes are kept, the last are %q", len(kept), kept[max(0, len(kept)-30):])
	}
	if got := log.Tail(); got != end[2:] {
		t.Errorf("the end is %d bytes: %.30q", len(got), got)
	}
}

func TestAProcessIsStoppedOrKilled(t *testing.T) {
	p := start(t, "trap 'echo bye; exit 0' TERM; echo ready; while :; do sleep 0.01; done", &Log{})
	if err := p.AwaitReady(); err != nil {
		t.Fatal(err)
	}
	if !p.Running() || p.PID() <= 0 {
		t.Errorf("running %v, number %d", p.Running(), p.PID())
	}
	for range 2 { // the second time it is gone
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	}
	if p.Running() || p.ExitCode() != 0 || p.log.String() != "ready\nbye\n" {
		t.Errorf("running %v, exit code %d, said %q", p.Running(), p.ExitCode(), p.log)
	}
	p = start(t, "exec sleep 100", &Log{})
	if err := errors.Join(p.Signal(syscall.SIGSTOP), p.Kill()); err != nil {
		t.Error(err)
	}
	if err := p.Stop(); err == nil || p.ExitCode() != -1 {
		t.Errorf("it was killed: exit code %d, error %v", p.ExitCode(), err)
	}
}
