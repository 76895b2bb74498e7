package guard

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// Now reads a clock that all processes share and that never jumps. On Linux it
// keeps running while the machine is suspended.
func Now() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(clockID, &t); err != nil {
		panic(fmt.Sprintf("BUG: clock_gettime: %v", err))
	}
	return time.Duration(t.Nano())
}
