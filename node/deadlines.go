package node

import (
	"ticketing/consensus"
	"ticketing/lock"
)

// logTime is the stamp that an entry of this instant would carry.
func (n *Node) logTime() lock.Time { return lock.Time(n.core.LogTime(n.now)) }

// collectExpires fills n.expires with what is due, as much as an entry may have,
// and returns how many they are. In cluster mode that is each
// key past its deadline. In single mode it is those with waiters, at once, and
// the others at the next sweep: until then the next acquire takes them over.
// While draining it is nothing: the next leader does that, and leases that end
// one after the other would keep this one from ever being done.
func (n *Node) collectExpires() (count int) {
	n.expires = n.expires[:0]
	if n.draining || !n.pace.may(n.now) {
		return 0
	}
	now := n.logTime()
	onlyWaited := n.lazy() && !n.sweepIsDue()
	n.expires, count = n.table.AppendExpires(n.expires, now, onlyWaited, expiresPerEntry)
	n.counts.Expires += uint64(count)
	if n.lazy() && !onlyWaited && count < expiresPerEntry {
		n.lastSweep = n.now // the last slice of this sweep
	}
	return count
}

// sweepIsDue reports whether a multiple of sweepInterval has passed since the
// last sweep, and by then there was something to sweep.
func (n *Node) sweepIsDue() bool {
	tick := n.now - n.now%sweepInterval
	if tick <= n.lastSweep {
		return false
	}
	at, ok := n.table.NextExpiry(false)
	return ok && n.monoAt(at) <= tick
}

// timeIsDue reports whether log time must move on though nobody asks: a wait is
// over, or nothing has been logged for idleInterval while a lease or wait runs.
// While draining that, too, is left to the next leader.
func (n *Node) timeIsDue() bool {
	if n.draining {
		return false
	}
	if at, ok := n.table.NextWait(); ok && at <= n.logTime() && !n.inFlight() {
		return true
	}
	return n.timeRuns() && n.now >= n.lastEntry+idleInterval
}

// timeRuns reports whether somebody depends on log time.
func (n *Node) timeRuns() bool { return n.table.Keys() > 0 }

// inFlight reports whether an entry is on its way. Whatever it holds, it will
// end overdue waits.
func (n *Node) inFlight() bool {
	st := n.core.State()
	return st.Last > st.Applied
}

// wake returns when Flush is wanted next though nothing happens.
func (n *Node) wake() consensus.Mono {
	at := n.taken.Wake
	earlier := func(t consensus.Mono) {
		if at == 0 || t < at {
			at = t
		}
	}
	for i := range n.others {
		if t := n.others[i].watchdog.pingAt; t != 0 {
			earlier(t)
		}
	}
	if t := n.upgradeWake(); t != 0 {
		earlier(t)
	}
	if n.snapshot.wantsRound(n.core) {
		earlier(n.now)
	}
	if !n.core.Ready() {
		return at // the end of what is in flight makes a round
	}
	if !n.batch.empty() {
		earlier(n.now)
	}
	if n.draining {
		return at
	}
	if t, ok := n.table.NextWait(); ok && !n.inFlight() {
		earlier(n.monoAt(t))
	}
	if !n.pace.underWay() {
		n.wakeForExpiry(func(t consensus.Mono) { earlier(max(t, n.pace.next)) })
	}
	if n.timeRuns() {
		earlier(n.lastEntry + idleInterval)
	}
	return at
}

func (n *Node) wakeForExpiry(earlier func(consensus.Mono)) {
	if t, ok := n.table.NextExpiry(n.lazy()); ok {
		earlier(n.monoAt(t))
	}
	if !n.lazy() {
		return
	}
	if t, ok := n.table.NextExpiry(false); ok {
		earlier(sweepTick(max(n.monoAt(t), n.lastSweep+1)))
	}
}

// sweepTick returns the first multiple of sweepInterval from t on.
func sweepTick(t consensus.Mono) consensus.Mono {
	return (t + sweepInterval - 1) / sweepInterval * sweepInterval
}

func (n *Node) monoAt(t lock.Time) consensus.Mono {
	return n.core.MonoAt(consensus.Stamp(t))
}
