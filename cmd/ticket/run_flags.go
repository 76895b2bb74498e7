package main

type runFlags struct {
	Key     lockKey  `arg:"" help:"Key to lock."`
	Command []string `arg:"" passthrough:"" help:"Command and its arguments."`
	lockFlags
	NoKeep bool `help:"Do not renew the lease while the command runs."`
}

// Help is printed below the flags.
func (*runFlags) Help() string {
	return `The lease is renewed while COMMAND runs, and the lock is released when it exits. COMMAND receives the fencing token in TICKET_TOKEN; the protected resource should reject any token lower than one it has already seen.

The exit code is that of COMMAND (128 plus the signal number if a signal killed it, 127 if it was not found, 126 if it cannot be executed), 75 if the lock was not acquired, or 76 if the lock was lost while COMMAND ran. If SIGINT (Ctrl-C) kills COMMAND, ticket releases the lock and then dies of SIGINT too, so that a shell loop around it stops.

The lock is lost if its lease expires before it is renewed, or if another client releases it. COMMAND then receives SIGTERM, and SIGKILL 5 seconds later.

Signals sent to ticket are forwarded to COMMAND. Without a terminal, COMMAND runs in its own process group and signals go to the whole group. If ticket is killed, the lease is no longer renewed and, on Linux, COMMAND receives SIGTERM.

Examples:

    ticket run nightly -- sh -c 'echo "working with token $TICKET_TOKEN"'
    ticket run nightly --wait 0s -- true || test $? -eq 75`
}
