package server

import (
	"fmt"
	"time"

	"ticketing/client"
)

// CheckMaxLease returns an error unless d is valid as Config.MaxLease.
func CheckMaxLease(d time.Duration) error {
	if d != 0 && (d < client.MinLease || d > client.MaxLease || d%time.Millisecond != 0) {
		return fmt.Errorf("--max-lease %v: expected whole milliseconds from %v to 49 days, or 0s for no limit", d, client.MinLease)
	}
	return nil
}
