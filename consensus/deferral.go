package consensus

// Each Accept wakes a follower, and its acknowledgement wakes the leader. That is most of what a small entry
// costs, yet only the fastest followers decide when the entry is chosen. So the leader defers the entries for
// the others, and sends them several in one Accept. To a follower this looks like a slower network, which
// changes nothing about what is chosen.
//
// A deferral counts from the last entries that the follower was sent. Entries that are Config.DeferralMax apart
// therefore go to every member at once. If a member of the last quorum stalls, the deferral ends by itself, and
// the deferred follower takes that member's place.

// noteQuorum records which followers the newest chosen entry did not need.
func (c *Core) noteQuorum() {
	for _, n := range c.contacts.nodes {
		f := &c.leadership.followers[n-1]
		f.unneeded = f.match < c.commit
	}
}

// deferredUntil returns when a follower must get the entries that it has not been sent. 0 means at once.
func (c *Core) deferredUntil(to NodeID, f *progress) MonotonicTime {
	until, unsent := f.sentAt+c.cfg.DeferralMax, c.log.last()+1-f.next
	if !f.unneeded || until <= c.now || unsent == 0 || unsent > maxDeferred {
		return 0
	}
	if !c.counts(to) || c.leadership.transfer.active {
		return 0 // a promotion or a change of leader waits for it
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
