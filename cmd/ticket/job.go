package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"ticketing/client"
)

// job is the command while it runs.
type job struct {
	cmd     *exec.Cmd
	signals <-chan os.Signal
	lost    <-chan struct{}
	out     *output
	told    bool // that the lock is lost
}

// supervise waits for the command and forwards signals to it. If the lock is lost,
// it sends SIGTERM and later SIGKILL.
func (j *job) supervise() error {
	ended := make(chan error, 1)
	go func() { ended <- j.cmd.Wait() }()
	lost := j.lost
	var kill <-chan time.Time
	for {
		select {
		case err := <-ended:
			if kill != nil {
				j.clearGroup(kill)
			}
			return j.exit(err)
		case s := <-j.signals:
			if !controllingTerminal().sent(s) {
				j.signal(s.(syscall.Signal))
			}
		case <-lost:
			j.told, lost = true, nil
			j.signal(syscall.SIGTERM)
			kill = time.After(killAfter)
			j.out.say("lock lost: sent SIGTERM to the command, SIGKILL follows in %v", killAfter) // last, because it may block
		case <-kill:
			j.signal(syscall.SIGKILL)
			kill = nil
		}
	}
}

// clearGroup waits for what a command that was told to end has left behind in its
// process group, such as the children of a shell, and ends it when kill comes.
func (j *job) clearGroup(kill <-chan time.Time) {
	look := time.NewTicker(groupCheck)
	defer look.Stop()
	for j.cmd.SysProcAttr.Setpgid && syscall.Kill(-j.cmd.Process.Pid, 0) == nil {
		select {
		case <-look.C:
		case <-kill:
			j.signal(syscall.SIGKILL)
			return
		}
	}
}

// signal reaches all of the command's process group where it has its own.
func (j *job) signal(s syscall.Signal) {
	pid := j.cmd.Process.Pid
	if j.cmd.SysProcAttr.Setpgid {
		pid = -pid
	}
	if err := syscall.Kill(pid, s); err != nil && err != syscall.ESRCH {
		j.out.say("could not send signal %d to the command: %v", s, err)
	}
}

// exit is how ticket ends after its command.
func (j *job) exit(err error) error {
	var failed *exec.ExitError
	switch {
	case j.told:
		return j.wasLost()
	case err == nil:
		return nil
	case !errors.As(err, &failed):
		return exitError{exitCannotRun, err}
	}
	if status := failed.Sys().(syscall.WaitStatus); status.Signaled() {
		return signalError{signal: status.Signal()}
	}
	return exitError{code: failed.ExitCode()}
}

// wasLost is for a command that ran without the lock, at least at its end.
func (j *job) wasLost() error {
	return exitError{exitLost, fmt.Errorf("%w; the command ended with: %s", client.ErrLost, j.cmd.ProcessState)}
}

// catchSignals subscribes to the signals that are forwarded. Ignored ones (nohup)
// stay ignored. SIGPIPE is discarded, so that a closed pipe cannot kill ticket
// while it holds a lock.
func catchSignals() <-chan os.Signal {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	c := make(chan os.Signal, 16)
	for _, s := range []os.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2,
	} {
		if !signal.Ignored(s) {
			signal.Notify(c, s)
		}
	}
	return c
}
