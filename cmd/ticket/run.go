package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"ticketing/client"
)

// killAfter is how long the command and its children have to exit after the lock
// is lost. groupCheck is the interval at which the children are polled.
const (
	killAfter  = 5 * time.Second
	groupCheck = 20 * time.Millisecond
)

// Run holds the key while the command runs.
func (f *runFlags) Run(g *globals, out *output) error {
	signals := catchSignals()
	c, lock, err := f.lock(g, f.Key, signals)
	if err != nil {
		return err
	}
	defer c.Close()
	cmd := f.command(out, lock.Token())
	// The parent-death signal is sent when the thread that started the command exits,
	// not the process, so this thread must stay alive.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return errors.Join(notStarted(err), release(lock))
	}
	job := &job{cmd: cmd, signals: signals, lost: lock.Lost(), out: out}
	supervise := func(context.Context) error { return job.supervise() }
	if f.NoKeep {
		err = supervise(context.Background())
	} else {
		err = lock.Hold(context.Background(), supervise)
	}
	if job.told {
		return err // there is nothing left to release
	}
	switch free := release(lock); {
	case errors.Is(free, client.ErrNotHeld) && !errors.Is(free, client.ErrUnknownOutcome):
		return job.wasLost() // since the last renewal
	case free != nil:
		out.say("%v", free)
	}
	return err
}

// release releases lock and names its key in the error.
func release(lock *client.Lock) error {
	if err := lock.Release(context.Background()); err != nil {
		return fmt.Errorf("%s not released: %w", printable(lock.Key()), err)
	}
	return nil
}

// Validate is called by the parser, which would take a lone -- for the command.
func (f *runFlags) Validate() error {
	if slices.Equal(f.Command, []string{"--"}) {
		return errors.New("no command after --")
	}
	return nil
}

func (f *runFlags) command(out *output, token uint64) *exec.Cmd {
	args := f.Command
	if args[0] == "--" {
		args = args[1:]
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "TICKET_TOKEN="+strconv.FormatUint(token, 10))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, out.stdout, out.stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: !controllingTerminal().there}
	endWithParent(cmd.SysProcAttr)
	return cmd
}

func notStarted(err error) error {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) {
		return exitError{exitNoCommand, err}
	}
	return exitError{exitCannotRun, err}
}
