//go:build !linux

package guard

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	clockID    = unix.CLOCK_MONOTONIC
	lastSignal = syscall.Signal(31)
)

func executable() (string, error) { return os.Executable() }

func setName(string) {}

func takeQueuedSignals() {}

func groupHasOthers() bool { return false }

// catchSuspend leaves SIGTSTP alone: once caught, it could never stop ticket again.
func catchSuspend(chan<- os.Signal) {}

func suspendGroup() {
	_ = syscall.Kill(0, syscall.SIGTSTP)
	time.Sleep(clockCheck) // another thread may take the signal
}
