package client

import (
	"fmt"
	"syscall"
	"time"
	"unsafe"
)

// clockBoottime goes on while the machine is suspended, as the leases at the
// server do; the clock behind time.Now stops then.
const clockBoottime = 7

// bootTime reads a clock that never jumps and counts suspension.
func bootTime() time.Duration {
	var t syscall.Timespec
	_, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&t)), 0)
	if errno != 0 {
		panic(fmt.Sprintf("BUG: clock_gettime(CLOCK_BOOTTIME): %v", errno))
	}
	return time.Duration(t.Nano())
}
