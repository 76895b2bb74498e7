package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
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

// Process is one that was started. Any goroutine may use it.
type Process struct {
	cmd   *exec.Cmd
	log   *Log
	ready chan struct{} // closed at the line that says so
	ended chan struct{} // closed when it is gone, and log has all that it said
	err   error         // how it ended, once it has
}

// Start starts cmd, with both of its outputs to log. isReady knows the line that says
// that the process is ready; it is called with each line up to that one, from another
// goroutine. nil: nothing says so. An error that is exec.ErrNotFound says that there
// is no such program.
func Start(cmd *exec.Cmd, log *Log, isReady func(line string) bool) (*Process, error) {
	p := &Process{cmd: cmd, log: log, ready: make(chan struct{}), ended: make(chan struct{})}
	out := &output{p: p, isReady: isReady}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, restTimeout
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		p.err = cmd.Wait() // and for the last of what it says
		log.endLine()
		close(p.ended)
	}()
	return p, nil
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
		if o.begun = rest; o.isReady(string(line)) {
			o.isReady, o.begun = nil, nil
			close(o.p.ready)
			return len(b), nil
		}
	}
}

// AwaitReady returns when the process has said that it is ready. One that is not in
// time is killed.
func (p *Process) AwaitReady() error { return p.Await(p.ready) }

// Await is AwaitReady for a process of which another sign says that it is ready.
func (p *Process) Await(ready <-chan struct{}) error {
	select {
	case <-ready:
		return nil
	case <-p.ended:
		return fmt.Errorf("%s exited before it was ready: %w; its output:\n%s", p.cmd.Path, p.how(), p.log.Tail())
	case <-time.After(readyTimeout):
		return errors.Join(fmt.Errorf("%s was not ready within %v; its output:\n%s", p.cmd.Path, readyTimeout, p.log.Tail()), p.Kill())
	}
}

// how the process ended, as an error even if it found nothing wrong.
func (p *Process) how() error {
	if p.err == nil {
		return errors.New("exit status 0")
	}
	return p.err
}

// Ended is closed when the process is gone, and all that it said is in its log.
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

// Signal sends sig; to a process that is gone, nothing.
func (p *Process) Signal(sig os.Signal) error {
	if err := p.cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// Stop ends the process in the orderly way (SIGTERM) and waits for that. It is an
// error if the process says that something was wrong, or has to be killed.
func (p *Process) Stop() error {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.ended:
	case <-time.After(stopTimeout):
		return errors.Join(fmt.Errorf("%s did not stop within %v; its output:\n%s", p.cmd.Path, stopTimeout, p.log.Tail()), p.Kill())
	}
	if p.err != nil {
		return fmt.Errorf("%s: %w; its output:\n%s", p.cmd.Path, p.err, p.log.Tail())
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

// Run runs a program to its end and returns its output, which an error includes.
func Run(program string, args ...string) (string, error) { return run(exec.Command(program, args...)) }

func run(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if out = bytes.TrimSpace(out); err != nil {
		return "", fmt.Errorf("%v: %w: %s", cmd, err, out)
	}
	return string(out), nil
}
