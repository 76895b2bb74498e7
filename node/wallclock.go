package node

import (
	"ticketing/consensus"
	"ticketing/lock"
)

// wallClock is what this leader last logged of Config.WallClock.
type wallClock struct {
	ballot    consensus.Ballot // under which it was logged; the table forgets it with each new leader
	offset    int64            // the wall clock less Node.now; it changes when the wall clock is set
	nextCheck consensus.MonotonicTime
}

// logWallClock lets the table date its history. It logs the clock before a leader's first
// request, and again if the clock is set.
func (n *Node) logWallClock() {
	c := &n.lead.clock
	logged := c.ballot == n.lead.ballot
	if n.cfg.WallClock == nil || logged && n.now < c.nextCheck || !n.Serving() || n.table.Version() < lock.ExtendedVersion {
		return
	}
	c.nextCheck = n.now + wallClockTolerance
	wall := n.cfg.WallClock()
	offset := wall - int64(n.now)
	if drift := offset - c.offset; !logged || max(drift, -drift) > int64(wallClockTolerance) {
		c.ballot, c.offset = n.lead.ballot, offset
		n.pending.add(lock.AppendClock(nil, wall))
	}
}
