package main

import (
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/output"
)

// Exit codes of ticket itself. Otherwise, run passes on that of its command.
const (
	exitNo          = 1
	exitUsage       = 2
	exitFound       = 3
	exitNotAcquired = 75
	exitLost        = 76
	// Scripts repeat an acquire after 75, which would be wrong after these two.
	exitSuperseded     = 77
	exitHolderConflict = 78
	exitCannotRun      = 126
	exitNoCommand      = 127
	exitSignal         = 128
)

// exits explains the codes in the man page.
var exits = []struct {
	code  int
	means string
}{
	{0, "Success; for run, the command exited with 0"},
	{exitNo, "renew, release: the lock is not held with that token (renew: or holder ID), or the secret has no right to it. Other commands: the server refused the request or could not be reached"},
	{exitUsage, "Invalid usage. renew, release: also a time above the server's --max-lease"},
	{exitFound, "doctor: it has found a problem"},
	{exitNotAcquired, "run, acquire: the lock was not acquired, for any reason without a code of its own (but see run -E). renew, release: no server answered"},
	{exitLost, "run: the lock was lost or about to expire while the command ran"},
	{exitSuperseded, "acquire with --holder-id: a later acquire or a release with that ID has ended the wait. Do not repeat the command"},
	{exitHolderConflict, "With --holder-id: that ID has one of the keys in another way, or has several locks there. Nothing has changed"},
	{exitCannotRun, "run: the command cannot be executed"},
	{exitNoCommand, "run: the command was not found"},
	{exitSignal, "Added to the number of the signal that killed the command (run) or interrupted the wait for the lock (run, acquire) or a bulk release (force-release)"},
}

// exitError sets the exit code. If err is nil, no message is printed.
type exitError struct {
	code int
	err  error
}

func (e exitError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

func (e exitError) Unwrap() error { return e.err }

// signalError reports the signal that killed the command or interrupted the wait
// for the lock. The message may be empty.
type signalError struct {
	signal  syscall.Signal
	message string
}

func (e signalError) Error() string { return e.message }

// report prints err and returns its exit code, or dies if err reports SIGINT.
func report(o *output.Streams, err error) int {
	if err == nil {
		return 0
	}
	code := exitNo
	var coded exitError
	var signalled signalError
	switch {
	case errors.Is(err, client.ErrArgument) && !errors.Is(err, client.ErrUnsupported):
		code = exitUsage
	case errors.As(err, &coded):
		code = coded.code
	case errors.As(err, &signalled):
		code = exitSignal + int(signalled.signal)
	}
	if text := err.Error(); text != "" {
		o.PrintError(text, reasonOf(err), code)
	}
	if signalled.signal == syscall.SIGINT {
		dieOfInterrupt()
	}
	return code
}

// dieOfInterrupt kills this process with SIGINT. A shell takes any exit code,
// even 130, to mean that Ctrl-C was handled, and continues its loop or script.
// It returns where SIGINT cannot kill: if it is ignored, and in process 1.
func dieOfInterrupt() {
	if signal.Ignored(syscall.SIGINT) || os.Getpid() == 1 {
		return
	}
	signal.Reset(syscall.SIGINT)
	if syscall.Kill(os.Getpid(), syscall.SIGINT) == nil {
		time.Sleep(time.Minute) // another thread may get the signal; do not exit first
	}
}
