package loop

import "golang.org/x/sys/unix"

// bootClockID is what macOS has in place of CLOCK_BOOTTIME. It runs at the rate of Go's
// monotonic clock, and goes on while the machine sleeps.
const bootClockID = unix.CLOCK_MONOTONIC_RAW
