package exit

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
	No          = 1
	Usage       = 2
	Found       = 3
	NotAcquired = 75
	Lost        = 76
	// Scripts repeat an acquire after 75, which would be wrong after these two.
	Superseded     = 77
	HolderConflict = 78
	CannotRun      = 126
	NoCommand      = 127
	Signal         = 128
)

// Codes explains the codes in the man page.
var Codes = []struct {
	Code  int
	Means string
}{
	{0, "Success; for run, the command exited with 0"},
	{No, "renew, release: the lock is not held with that token (renew: or holder ID), or the secret has no right to it. Other commands: the server refused the request or could not be reached"},
	{Usage, "Invalid usage. run, acquire: also a key that the secret may not take. renew, release: also a time above the server's --max-lease. renew: also no --lease for a lock that has more than the default left"},
	{Found, "doctor: it has found a problem"},
	{NotAcquired, "run, acquire: the lock was not acquired, for any reason without a code of its own (but see run -E). renew, release: no server answered"},
	{Lost, "run: the lock was lost or about to expire while the command ran"},
	{Superseded, "acquire with --holder-id: a later acquire or a release with that ID has ended the wait. Do not repeat the command"},
	{HolderConflict, "With --holder-id: that ID has one of the keys in another way, or has several locks there. Nothing has changed"},
	{CannotRun, "run: the command cannot be executed"},
	{NoCommand, "run: the command was not found"},
	{Signal, "Added to the number of the signal that killed the command (run) or interrupted the wait for the lock (run, acquire) or a bulk release (force-release)"},
}

// Error sets the exit code. If Err is nil, no message is printed.
type Error struct {
	Code int
	Err  error
}

// Error returns "" if there is nothing to print.
func (e Error) Error() string {
	if e.Err == nil {
		return ""
	}
	return e.Err.Error()
}

// Unwrap returns Err.
func (e Error) Unwrap() error { return e.Err }

// SignalError reports the signal that killed the command or interrupted the wait
// for the lock. The message may be empty.
type SignalError struct {
	Signal  syscall.Signal
	Message string
}

// Error returns Message.
func (e SignalError) Error() string { return e.Message }

// Report prints err and returns its exit code, or dies if err reports SIGINT.
func Report(o *output.Streams, err error) int {
	if err == nil {
		return 0
	}
	code := No
	var coded Error
	var signalled SignalError
	switch {
	case errors.Is(err, client.ErrArgument):
		code = Usage
	case errors.As(err, &coded):
		code = coded.Code
	case errors.As(err, &signalled):
		code = Signal + int(signalled.Signal)
	}
	if text := err.Error(); text != "" {
		o.PrintError(text, ReasonOf(err), code)
	}
	if signalled.Signal == syscall.SIGINT {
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
