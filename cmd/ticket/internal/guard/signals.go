package guard

import (
	"os"
	"os/signal"
	"syscall"
)

// SignalBuffer is the capacity that a channel needs for a burst of every signal.
const SignalBuffer = 2 * int(lastSignal)

// IsStop reports whether s asks a command to exit.
func IsStop(s os.Signal) bool {
	return s == syscall.SIGHUP || s == syscall.SIGINT || s == syscall.SIGQUIT || s == syscall.SIGTERM
}

// goesToGroup reports whether s is forwarded to the command's whole process group, as a terminal would send it.
// CI systems cancel a job with SIGINT, and expect it to work like Ctrl-C.
func goesToGroup(s syscall.Signal) bool {
	return s == syscall.SIGINT || s == syscall.SIGQUIT || s == syscall.SIGTSTP || s == syscall.SIGCONT
}

// catchForwarded subscribes to the signals that are forwarded wherever the command
// runs. Ignored ones (nohup) stay ignored.
func catchForwarded(c chan<- os.Signal) {
	for s := syscall.Signal(1); s <= lastSignal; s++ {
		switch s {
		case syscall.SIGKILL, syscall.SIGSTOP: // cannot be caught
		case syscall.SIGCHLD, syscall.SIGPIPE, syscall.SIGURG, syscall.SIGPROF: // concern this process or Go
		case syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU: // see Job.catchSignals
		default:
			if !signal.Ignored(s) {
				signal.Notify(c, s)
			}
		}
	}
}

// Pending empties c, including the signals that the runtime has yet to put there.
func Pending(c <-chan os.Signal) (signals []syscall.Signal) {
	takeQueuedSignals()
	barrier := make(chan os.Signal, 1)
	signal.Notify(barrier, syscall.SIGTERM)
	signal.Stop(barrier) // waits for deliveries in progress
	for len(c) > 0 {
		signals = append(signals, (<-c).(syscall.Signal))
	}
	return signals
}
