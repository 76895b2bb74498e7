package exit

import (
	"os"
	"os/signal"
	"slices"
	"syscall"

	"ticketing/cmd/ticket/internal/guard"
)

// CatchSignals subscribes to the signals that end the wait for a lock. Ignored ones
// (nohup) stay ignored. SIGPIPE is discarded, so that a closed pipe cannot kill
// ticket while it holds a lock.
func CatchSignals() chan os.Signal {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	c := make(chan os.Signal, guard.SignalBuffer)
	for _, s := range []os.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2,
	} {
		if !signal.Ignored(s) {
			signal.Notify(c, s)
		}
	}
	return c
}

// RestoreSignals lets signals kill ticket again, for example while it writes to a
// stuck pipe. It reports whether a SIGINT was left unread in c.
func RestoreSignals(c <-chan os.Signal) (interrupted bool) {
	unread := guard.Pending(c)
	signal.Reset(syscall.SIGINT, syscall.SIGHUP, syscall.SIGTERM)
	return slices.Contains(append(unread, guard.Pending(c)...), syscall.SIGINT)
}
