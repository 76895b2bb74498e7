package main

// Exit codes of ticket itself. Otherwise, run passes on that of its command.
const (
	exitNo          = 1
	exitUsage       = 2
	exitNotAcquired = 75
	exitLost        = 76
	exitCannotRun   = 126
	exitNoCommand   = 127
	exitSignal      = 128
)

// exits explains the codes in the man page.
var exits = []struct {
	code  int
	means string
}{
	{0, "Success; for run, the command exited with 0"},
	{exitNo, "release: the lock is not held with that token. Other commands: the server refused the request or could not be reached"},
	{exitUsage, "Invalid usage"},
	{exitNotAcquired, "run, acquire: the lock was not acquired, for any reason. release: no server answered"},
	{exitLost, "run: the lock was lost while the command ran"},
	{exitCannotRun, "run: the command cannot be executed"},
	{exitNoCommand, "run: the command was not found"},
	{exitSignal, "Added to the number of the signal that killed the command (run) or interrupted the wait for the lock (run, acquire)"},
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
