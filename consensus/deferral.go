package consensus

// Each Accept wakes a follower, and its acknowledgement wakes the leader. That is most of what a small entry
// costs, yet only the fastest followers decide when the entry is chosen. So the leader defers the entries for
// the others, and sends them several in one Accept. To a follower this looks like a slower network, which
// changes nothing about what is chosen.
//
// A deferral ends Config.DeferralMax after the follower was last sent entries. Entries that are so far apart
// therefore go to every member at once. If a member of the last quorum stalls, the deferral ends by itself, and
// the deferred follower takes that member's place.
//
// The price is that a commit no longer gets the faster of two followers. With slow disks or links that is worth
// more than a few wake-ups, so the leader defers only after a quick commit.

// lastCommit tells how long the newest chosen entry took.
type lastCommit struct {
	stamp LogTime // of that entry
	timed bool    // quick is about that entry, and not about an earlier one
	quick bool
}

// noteQuorum records which followers the newest chosen entry did not need.
func (c *Core) noteQuorum() {
	c.leadership.lastCommit = lastCommit{stamp: c.log.at(c.commit).Stamp}
	for _, n := range c.contacts.nodes {
		f := &c.leadership.followers[n-1]
		f.unneeded = f.match < c.commit
	}
}

// timeLastCommit is called at the end of a round. While a round's messages come in, c.now is still that of the round before.
func (c *Core) timeLastCommit() {
	if last := &c.leadership.lastCommit; !last.timed {
		last.timed, last.quick = true, c.LogTime(c.now) <= last.stamp+LogTime(c.cfg.DeferralMax/quickCommitsPerDeferral)
	}
}

// deferredUntil returns when a follower must get the entries that it has not been sent. 0 means at once.
func (c *Core) deferredUntil(to NodeID, f *progress) MonotonicTime {
	until, unsent := f.sentAt+c.cfg.DeferralMax, c.log.last()+1-f.next
	if !f.unneeded || !c.leadership.lastCommit.quick || until <= c.now || unsent == 0 || unsent > maxDeferred {
		return 0
	}
	if !c.counts(to) || c.leadership.transfer.active {
		return 0 // the promotion of a replaced store, or a change of leader, waits for it
	}
	var bytes uint64
	for slot := f.next; slot <= c.log.last(); slot++ {
		bytes += cost(c.log.at(slot))
	}
	if bytes > maxDeferredBytes {
		return 0
	}
	return until
}

// healthyLag is how many entries a follower's disk can lack although it keeps up.
func (c *Core) healthyLag() Slot {
	if c.cfg.DeferralMax == 0 {
		return maxInflight
	}
	return maxInflight + maxDeferred
}
