package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"
	"time"
)

const (
	readyTimeout = 2 * time.Minute // until a process is ready
	stopTimeout  = time.Minute     // until it has ended after SIGTERM

	// restTimeout is how long a process that has ended is listened to, should
	// another one that it started hold its output open.
	restTimeout = 5 * time.Second
)

// Process is a started process. It is safe for concurrent use.
type Process struct {
	cmd   *exec.Cmd
	log   *Log
	ready chan struct{} // closed at its ready line
	ended chan struct{} // see Ended
	err   error         // how it ended, once it has
}

// Start starts cmd. Its stderr goes to log, and so does stdout unless it is set.
// isReady, if not nil, is called from another goroutine with each line until it reports
// true. On Linux the process is killed when this one dies.
func Start(cmd *exec.Cmd, log *Log, isReady func(line string) bool) (*Process, error) {
	return StartOn(localhost, cmd, log, isReady)
}

// StartOn is Start on a given host.
func StartOn(host Host, cmd *exec.Cmd, log *Log, isReady func(line string) bool) (*Process, error) {
	p := &Process{cmd: cmd, log: log, ready: make(chan struct{}), ended: make(chan struct{})}
	out := &output{p: p, isReady: isReady}
	cmd.Stderr, cmd.WaitDelay = out, restTimeout
	if cmd.Stdout == nil {
		cmd.Stdout = out
	}
	killWithParent(cmd)
	skipWaitingPeriod(cmd)
	started := make(chan error)
	go func() {
		// The kernel's "parent" is the thread, so no other goroutine may get to end it.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := host.Enter(cmd.Start)
		if started <- err; err != nil {
			return
		}
		p.err = cmd.Wait() // also waits for the end of its output
		log.endLine()
		close(p.ended)
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// DefaultWaitingPeriod, in the environment of a server, leaves its waiting period to its flags and defaults.
const DefaultWaitingPeriod = grantAfterVariable + "default"

const grantAfterVariable = "TICKETD_GRANT_AFTER="

// skipWaitingPeriod tells a server that nothing is held, unless it is told otherwise. It then leaves no marks on the
// machine either. A variable yields to any flag, and releases that lack it still start.
func skipWaitingPeriod(cmd *exec.Cmd) {
	if env := cmd.Environ(); slices.Contains(env, DefaultWaitingPeriod) {
		cmd.Env = slices.DeleteFunc(env, func(pair string) bool { return pair == DefaultWaitingPeriod })
	} else if slices.Contains(cmd.Args, "serve") {
		cmd.Env = append([]string{grantAfterVariable + "0s"}, env...)
	}
}

// output takes what a process writes.
type output struct {
	p       *Process
	isReady func(line string) bool // nil: no line is looked for any more
	begun   []byte                 // a line whose end has not come
}

func (o *output) Write(b []byte) (int, error) {
	o.p.log.add(b)
	if o.isReady == nil {
		return len(b), nil
	}
	o.begun = append(o.begun, b...)
	for {
		line, rest, whole := bytes.Cut(o.begun, []byte("\n"))
		if !whole {
			return len(b), nil
		}
		o.begun = rest
		if o.isReady(string(line)) {
			o.isReady, o.begun = nil, nil
			close(o.p.ready)
			return len(b), nil
		}
	}
}

// AwaitReady waits until the process logs that it is ready, and kills it after a
// timeout.
func (p *Process) AwaitReady() error { return p.Await(p.ready) }

// Await is AwaitReady for a process that shows its readiness in another way.
func (p *Process) Await(ready <-chan struct{}) error {
	select {
	case <-ready:
		return nil
	case <-p.ended:
		return p.errorf("%s exited before it was ready: %w", p.cmd.Path, p.how())
	case <-time.After(readyTimeout):
		return errors.Join(p.errorf("%s was not ready within %v", p.cmd.Path, readyTimeout), p.Kill())
	}
}

// how the process ended, as an error even if it found nothing wrong.
func (p *Process) how() error {
	if p.err == nil {
		return errors.New("exit status 0")
	}
	return p.err
}

// Ended is closed when the process has exited and all its output is in the log.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// ExitCode waits for the end. It is -1 for a process that a signal has ended.
func (p *Process) ExitCode() int {
	<-p.ended
	return p.cmd.ProcessState.ExitCode()
}

// Running reports whether the process lives.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// PID is the number that the system gave the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends sig, unless the process has exited.
func (p *Process) Signal(sig os.Signal) error {
	if err := p.cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// Stop ends the process gracefully (SIGTERM) and waits for that. It is an
// error if the process exits with a failure or has to be killed.
func (p *Process) Stop() error {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.ended:
	case <-time.After(stopTimeout):
		return errors.Join(p.errorf("%s did not stop within %v", p.cmd.Path, stopTimeout), p.Kill())
	}
	if p.err != nil {
		return p.errorf("%s: %w", p.cmd.Path, p.err)
	}
	return nil
}

// Kill ends the process at once (SIGKILL) and waits for that.
func (p *Process) Kill() error {
	if err := p.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.ended
	return nil
}

// ProcessError is a failure of a process, with the end of its output.
type ProcessError struct {
	Err    error
	Output string
}

// Error includes the output.
func (e *ProcessError) Error() string { return fmt.Sprintf("%v; its output:\n%s", e.Err, e.Output) }

// Unwrap returns the failure alone.
func (e *ProcessError) Unwrap() error { return e.Err }

func (p *Process) errorf(format string, args ...any) error {
	return &ProcessError{Err: fmt.Errorf(format, args...), Output: p.log.Tail()}
}

// Run runs a program to its end and returns its output, which an error includes.
func Run(program string, args ...string) (string, error) { return run(exec.Command(program, args...)) }

func run(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	out = bytes.TrimSpace(out)
	if err != nil {
		return "", fmt.Errorf("%v: %w: %s", cmd, err, out)
	}
	return string(out), nil
}
