package client

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// bootTime reads a clock that never jumps and counts suspension. On macOS, unlike on Linux,
// CLOCK_MONOTONIC is such a clock; the one behind time.Now is not.
func bootTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic(fmt.Sprintf("BUG: clock_gettime(CLOCK_MONOTONIC): %v", err))
	}
	return time.Duration(t.Nano())
}
