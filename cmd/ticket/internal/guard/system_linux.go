package guard

import (
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	clockID    = unix.CLOCK_BOOTTIME
	lastSignal = syscall.Signal(64)
)

// executable prefers a path that survives an upgrade of the program's file.
func executable() (string, error) {
	const self = "/proc/self/exe"
	if _, err := os.Stat(self); err != nil {
		return exec.LookPath(os.Args[0])
	}
	return self, nil
}

// setName replaces "exe" in the output of ps.
func setName(name string) { _ = os.WriteFile("/proc/self/comm", []byte(name), 0) }

// whileBlocked calls f with s blocked in its thread. On unblocking, the thread takes
// every signal that is pending for it or for the process.
func whileBlocked(s syscall.Signal, f func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var set unix.Sigset_t
	set.Val[0] = 1 << (s - 1)
	_ = unix.PthreadSigmask(unix.SIG_BLOCK, &set, nil)
	f()
	_ = unix.PthreadSigmask(unix.SIG_UNBLOCK, &set, nil)
}

// takeQueuedSignals handles the signals that are waiting for another thread to run.
func takeQueuedSignals() { whileBlocked(syscall.SIGINT, func() {}) }

func catchSuspend(c chan<- os.Signal) { signal.Notify(c, syscall.SIGTSTP) }

// suspendGroup stops this process group as Ctrl-Z does, and returns when it is
// continued. If no shell could continue it, the kernel discards the signal.
func suspendGroup() {
	// Package signal cannot restore the default action of SIGTSTP.
	handler := swapSuspendAction(sigaction{})
	defer swapSuspendAction(handler)
	// Another thread may take the group's signal while this one runs on. So this
	// thread gets a copy, which stops it on unblocking unless SIGCONT came first.
	whileBlocked(syscall.SIGTSTP, func() {
		_ = unix.Tgkill(os.Getpid(), unix.Gettid(), syscall.SIGTSTP)
		_ = unix.Kill(0, syscall.SIGTSTP)
	})
}

// sigaction has room for the kernel's structure. All zeros is the default action.
type sigaction [8]uint64

func swapSuspendAction(next sigaction) (old sigaction) {
	_, _, _ = syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGTSTP),
		uintptr(unsafe.Pointer(&next)), uintptr(unsafe.Pointer(&old)), uintptr(lastSignal/8), 0, 0)
	return old
}
