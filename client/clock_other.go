//go:build !linux && !darwin

package client

import "time"

var start = time.Now()

// bootTime reads Go's monotonic clock. On Windows that counts suspension. Where it does not,
// a holder that was suspended must rely on its token.
func bootTime() time.Duration { return time.Since(start) }
