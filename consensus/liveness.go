package consensus

// tickLeader runs the leader's timers.
func (c *Core) tickLeader() {
	if c.leadership.preempted && !c.leadership.transfer.succeeding() && c.raiseBallot() {
		return
	}
	if c.now-c.lastQuorumContact() >= c.cfg.ElectionTimeout {
		c.follow(0)
		c.resetElection()
		return
	}
	c.tickTransfer()
	if c.tickChange() {
		return
	}
	if c.now >= c.leadership.heartbeatAt && c.fitToLead() {
		c.sendHeartbeats()
	}
}

// raiseBallot campaigns above a ballot that some member has promised, and reports
// whether it did. That member would otherwise reject this leader forever, even if its
// candidate has failed. But the candidate may have won, and two leaders must not preempt
// each other endlessly. So a majority must have answered a heartbeat sent since, or this
// node must have led for an election timeout.
func (c *Core) raiseBallot() bool {
	r := &c.leadership
	if r.preemptedAt == 0 {
		r.preemptedAt = c.now + 1
		r.heartbeatAt = c.now
	}
	if c.confirmedSince(r.preemptedAt-1) || c.Leading() && c.now-r.clock.since >= c.cfg.ElectionTimeout {
		c.campaign()
		return true
	}
	return false
}

// confirmedSince reports whether a quorum has answered heartbeats that were sent at that time
// or later. Each request asks this, so it does without the sorting of majority.
func (c *Core) confirmedSince(at MonotonicTime) bool {
	var v votes
	for _, n := range c.contacts.nodes {
		if c.leadership.followers[n-1].ackedAt > at && c.counts(n) {
			v.add(n)
		}
	}
	if c.fitToLead() {
		v.add(c.cfg.Node)
	}
	return c.lists.quorum.isMetBy(v)
}

// fitToLead reports whether the leader counts itself, and sends heartbeats. It does unless its
// disk is stalled and another member could do better.
func (c *Core) fitToLead() bool { return !c.stalled() || c.lists.alone }

// majority returns the latest time that a quorum has reached. of gives each follower's
// time plus 1, or 0 for none. A leader that is fit counts as current.
func (c *Core) majority(of func(*progress) MonotonicTime) (MonotonicTime, bool) {
	var times [MaxMembers]MonotonicTime
	for _, n := range c.contacts.nodes {
		if c.counts(n) {
			times[n-1] = of(&c.leadership.followers[n-1])
		}
	}
	if c.fitToLead() {
		times[c.cfg.Node-1] = c.now + 1
	}
	at := reachedBy(c.lists.quorum, &times)
	return at - 1, at != 0
}

// lastQuorumContact returns the time from which the leader's step-down timeout runs. On
// a slow link heartbeats queue behind data, so replication progress counts too: another
// leader would only have to send the data again.
func (c *Core) lastQuorumContact() MonotonicTime {
	from := max(c.leadership.clock.since, c.timers.resumed)
	if at, ok := c.majority(func(f *progress) MonotonicTime { return f.ackedAt }); ok {
		from = max(from, at)
	}
	if at, ok := c.majority(func(f *progress) MonotonicTime { return f.advancedAt }); ok {
		from = max(from, at)
	}
	return from
}

// sendHeartbeats sends one to every other member.
func (c *Core) sendHeartbeats() {
	c.leadership.heartbeatAt = c.now + c.cfg.Heartbeat
	for _, to := range c.contacts.nodes {
		f := &c.leadership.followers[to-1]
		f.notices = 0
		c.send(to, Message{
			Type:   MsgHeartbeat,
			Ballot: c.promised,
			Slot:   f.next - 1,
			Commit: c.commit,
			Stamp:  c.leadership.clock.at(c.now),
			Sent:   c.now,
		})
	}
}

func (c *Core) onHeartbeatResponse(from NodeID, m *Message) {
	if c.role != RoleLeader || m.Ballot != c.promised {
		return
	}
	f := &c.leadership.followers[from-1]
	f.heard(m.Sent)
	c.onAccepted(from, m)
	if c.role != RoleLeader {
		return
	}
	c.promoteLearner(f, m.Promised)
	if f.next < c.log.first {
		c.offer(from, Ballot{})
	}
}
