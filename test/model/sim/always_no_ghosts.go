package sim

import (
	"math"

	"ticketing/lock"
	"ticketing/lock/lockmodel"
	"ticketing/test/model/history"
)

// alwaysNoGhosts checks that a finished call leaves nothing behind but the grant that its
// client knows of, or one that another call has pinned. It reads the listings of the node that answered, as an operator would.
//
// A try that has reached the log after a later one is exempt.
type alwaysNoGhosts struct {
	highestTry map[uint64]int // in the log, by request number
	// overtaken requests had a try arrive after a later one or the withdrawal. The server
	// can't tell that from a new request, so it may hold until its lease expires.
	overtaken map[uint64]bool
}

func (a *alwaysNoGhosts) logged(sim *Simulation, c *lockmodel.Command) {
	if a.highestTry == nil {
		a.highestTry, a.overtaken = map[uint64]int{}, map[uint64]bool{}
	}
	switch {
	case c.Op == lockmodel.Withdraw:
		a.highestTry[c.Owner] = math.MaxInt
	case !isNumbered(c):
	case int(c.Try) < a.highestTry[c.Owner]:
		a.overtaken[c.Owner] = true
		sim.checks.stats.OvertakenTries++
	default:
		a.highestTry[c.Owner] = int(c.Try)
	}
}

// callEnded is called when the answer to o ends its call.
func (a *alwaysNoGhosts) callEnded(o *op) {
	h := o.session.host
	if o.Kind == history.Acquire && o.Try == 0 || h.life != o.session.life || a.overtaken[o.Request] || h.sim.forked {
		return
	}
	for _, key := range o.call.request.Keys() { // a pool may have got any of them
		checkNoGhostAt(h, o, key)
	}
}

func checkNoGhostAt(h *host, o *op, key string) {
	table, owner := h.node.Table(), lock.HashRequest(o.Request)
	table.Holders(key, func(l *lock.LockInfo) bool {
		switch {
		case l.Owner != owner || l.Token == o.Token || l.Deadline <= h.node.LogTime():
		case o.Kind == history.Withdraw && o.call.request.Holder != "" && l.Pinned:
			h.sim.checks.stats.PinnedWithdrawals++
		case o.Outcome == history.TimedOut && l.Pinned && h.sim.checks.waits.hasWaitedSince(Time(o.Call)): // nor may a retry replace it then
		default:
			checkGhosts.failf("%v has answered %v, but an earlier try still holds the key with %v", h, o, token(l.Token))
		}
		return true
	})
	table.Queue(key, func(waiter *lock.WaiterInfo) bool {
		if waiter.Owner == owner && !waiter.Detached {
			checkGhosts.failf("%v has answered %v, but an earlier try still waits for the key", h, o)
		}
		return true
	})
}
