package guard

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// keptLock is never lost. Its lease says only how long leftovers have until SIGKILL.
type keptLock struct{ lease time.Duration }

func (l keptLock) Lease() time.Duration   { return l.lease }
func (keptLock) Remaining() time.Duration { return time.Hour }
func (keptLock) Renewed() <-chan struct{} { return nil }
func (keptLock) RenewalErr() error        { return nil }
func (keptLock) Lost() <-chan struct{}    { return nil }

// check is a running Job with a time limit.
type check struct {
	*testing.T
	job    Job
	dir    string
	result chan Result
}

func startCheck(t *testing.T, script string, lease, limit time.Duration) *check {
	c := &check{T: t, dir: t.TempDir(), result: make(chan Result, 1)}
	c.job = Job{
		Path: "/bin/sh", Args: []string{"sh", "-c", `cd "$0"; exec >/dev/null 2>&1; ` + script, c.dir},
		Lock: keptLock{lease}, StopBefore: func(time.Duration) time.Duration { return 0 },
		Signals: make(chan os.Signal, SignalBuffer), Warn: func(string) {},
		Leftovers: EndLeftovers, Background: true, TimeLimit: limit,
	}
	go func() {
		result, err := c.job.Run()
		if err != nil {
			t.Error(err)
		}
		c.result <- result
	}()
	return c
}

func (c *check) awaitResult() Result {
	c.Helper()
	require.Eventually(c.T, "the check has returned", func() bool { return len(c.result) > 0 })
	return <-c.result
}

// awaitSleep returns the process whose id the script has put into the file "pid", once that is the program sleep.
func (c *check) awaitSleep() (pid int) {
	c.Helper()
	require.Eventually(c.T, "sleep has started", func() bool {
		text, _ := os.ReadFile(filepath.Join(c.dir, "pid"))
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return strings.HasPrefix(nameOf(pid), `"sleep"`)
	})
	return pid
}

// hang stands in for a hung driver. A tracer can stop a process on its way out, where no further signal reaches it.
// The calling goroutine must also call release.
func hang(t *testing.T, pid int) (release func()) {
	runtime.LockOSThread() // the tracer is a thread
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SEIZE, uintptr(pid), 0, unix.PTRACE_O_TRACEEXIT, 0, 0); errno != 0 {
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
		need.Capability(t, "the right to trace its own processes")
	}
	return func() {
		if err := unix.PtraceDetach(pid); err != nil {
			t.Errorf("process %d did not hang: %v", pid, err)
		}
	}
}

func TestTheTimeLimitEndsAllDescendantsWhateverTheLease(t *testing.T) {
	t.Parallel()
	need.Program(t, "setsid")
	for _, rest := range []string{"wait", "exit 0", "kill -STOP $$"} {
		// Without Stuck, Run returns only when no descendant is left.
		c := startCheck(t, "trap '' TERM; setsid sleep 100 & "+rest, time.Hour, 300*time.Millisecond)
		if result := c.awaitResult(); !result.TimedOut || result.Stuck != "" {
			t.Errorf("%s: got %+v", rest, result)
		}
	}
}

func TestACheckReturnsWithoutAProcessThatOutlivesSIGKILL(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	for name, end := range map[string]func(*check){
		"it exits":            func(c *check) { require.NoError(c.T, os.WriteFile(filepath.Join(c.dir, "exit"), nil, 0o600)) },
		"it is asked to stop": func(c *check) { c.job.Signals <- syscall.SIGTERM },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// sleep never collects its child, which must not be named.
			const script = "(true & exec sleep 100) & echo $! >pid; until [ -e exit ]; do sleep 0.01; done"
			c := startCheck(t, script, 250*time.Millisecond, time.Hour)
			pid := c.awaitSleep()
			defer hang(t, pid)()
			end(c)
			want := fmt.Sprintf(`cannot end "sleep" (pid %d): SIGKILL has had no effect, as happens in a hung driver`, pid)
			if result := c.awaitResult(); result.Stuck != want || result.TimedOut {
				t.Errorf("got %+v, want %q", result, want)
			}
			if err := syscall.Kill(c.job.guard.pid, 0); err != syscall.ESRCH {
				t.Errorf("the guard is still there: %v", err)
			}
			if result := startCheck(t, "true", time.Hour, time.Hour).awaitResult(); result != (Result{}) {
				t.Errorf("the next check has ended with %+v", result)
			}
		})
	}
}
