package sim

import (
	"maps"

	"ticketing/lock/lockmodel"
)

// alwaysEnded checks that from rules 6 on a waiter stays ended once another call with its holder ID has superseded
// or released it. alwaysQueueOrder tells it of the waiters, so it too sees only requests and answers.
type alwaysEnded struct {
	until map[uint64]Time // by request number
}

// entry is called before the commands of each entry. A grace period protects all that are still known when it begins.
func (a *alwaysEnded) entry(now, graceEnd Time) {
	maps.DeleteFunc(a.until, func(_ uint64, until Time) bool { return max(until, graceEnd) <= now })
}

func (a *alwaysEnded) ended(x *waiter, now Time) { a.until[x.Owner] = now + gracePeriod }

// admitted is called if the acquire x was granted at once, or has begun to wait.
func (a *alwaysEnded) admitted(sim *Simulation, x *waiter) {
	if a.has(x.Command) || x.outdated {
		checkGhosts.failf("%v brings back a waiter that another call with its holder ID has ended", x.request(sim))
	}
}

func (a *alwaysEnded) has(c *lockmodel.Command) bool {
	_, found := a.until[c.Owner]
	return found && c.Op == lockmodel.JobRequest
}
