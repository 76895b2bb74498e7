package server

import (
	"fmt"
	"time"

	"ticketing/client"
)

// maxLeaseMax is a little below client.MaxLease, so that a client can always ask for too much.
const maxLeaseMax = 49 * 24 * time.Hour

// CheckMaxLease returns an error unless d is valid as Config.MaxLease.
func CheckMaxLease(d time.Duration) error {
	if d != 0 && (d < client.MinLease || d > maxLeaseMax || d%time.Millisecond != 0) {
		return fmt.Errorf("--max-lease %v: expected whole milliseconds from %v to 49 days, or 0s for no limit", d, client.MinLease)
	}
	return nil
}
