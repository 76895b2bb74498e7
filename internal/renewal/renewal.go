// Package renewal judges a renewal by token whose caller has named no lease, as "ticket renew" and /renew allow.
package renewal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
)

// LongerLeaseError refuses a renewal that would do nothing. The lock is still held.
type LongerLeaseError struct{ Remaining time.Duration }

// Error leaves it to the caller to say how a lease is given.
func (e *LongerLeaseError) Error() string {
	return fmt.Sprintf("a renewal without a lease asks for %v, but this lock has %v left, so it would gain nothing",
		client.DefaultLease, (e.Remaining + time.Second - 1).Truncate(time.Second))
}

// Check returns a *LongerLeaseError if a lock has more than client.DefaultLease remaining. The server does not
// remember a lock's lease, and a caller that names none most likely expects to get it again.
func Check(remaining time.Duration) error {
	if remaining.Truncate(time.Millisecond) > client.DefaultLease {
		return &LongerLeaseError{remaining}
	}
	return nil
}

// KeepDefault is c.Keep with client.DefaultLease, followed by Check. It never refuses a lock that has had only
// that lease: of several holders, Inspect describes the first to expire.
func KeepDefault(ctx context.Context, c *client.Client, key string, token uint64) error {
	found, err := c.Inspect(ctx, key)
	_, inWaitingPeriod := errors.AsType[*client.WaitingPeriodError](err)
	if err != nil && !inWaitingPeriod && !errors.Is(err, client.ErrDenied) { // in these two cases, Keep has its own answer
		return err
	}
	// Only Keep can tell whether the holder that was found is the caller.
	if err := c.Keep(ctx, key, token, client.DefaultLease); err != nil || found == nil {
		return err
	}
	return Check(found.Remaining)
}
