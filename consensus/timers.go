package consensus

// timers is a member's timing state. The events of a round are flags until its Tick
// timestamps them.
type timers struct {
	heard        bool // a live leader, in this round
	restart      bool // the election timer, though no leader was heard
	sampled      bool // a heartbeat's stamp, in this round
	disconnected bool // the connection from the leader, in this round

	sitOuts sitOuts
	// leaderDown is set from a disconnect of the leader until a leader is heard again.
	leaderDown bool
	heardAt    MonotonicTime // when a live leader was last heard
	elect      MonotonicTime // when to stand for election
	resumed    MonotonicTime // when this node last woke from a pause

	leaderClock leaderClockSample
}

// leaderClockSample is the log time in a leader's heartbeat.
type leaderClockSample struct {
	ballot Ballot
	stamp  LogTime       // at sending
	at     MonotonicTime // at arrival, by this node's clock
}

func (t *timers) recordLeaderClock(m *Message) {
	t.sampled = true
	t.leaderClock.ballot, t.leaderClock.stamp = m.Ballot, m.Stamp
}

// recordOwnClock samples the clock of an ending leader term, in case this node leads
// next.
func (c *Core) recordOwnClock() {
	if c.role == RoleLeader {
		c.timers.leaderClock = leaderClockSample{ballot: c.leadership.ballot, stamp: c.leadership.clock.at(c.now), at: c.now}
	}
}

// Tick gives the core the time: the clock of the node, read after the last
// event of the round. It is the only source of time, and never goes back.
func (c *Core) Tick(now MonotonicTime) {
	gap := now - c.now
	if now < c.now {
		panic("BUG: the clock went back")
	}
	c.now = now
	c.tickSnapshot()
	if c.retiring() {
		return
	}
	if !c.standalone {
		c.timestampEvents(gap)
		c.tickProbation()
		c.repeatHello()
	}
	if c.lists.alone && c.role != RoleLeader && !c.election.preparing && c.votes() && !c.onProbation() {
		c.campaign()
	}
	if c.elected() {
		c.lead()
	}
	switch {
	case c.standalone:
	case c.role == RoleLeader:
		c.tickLeader()
	case now >= c.timers.elect:
		c.standForElection()
	}
	c.tickDownload()
}

// timestampEvents assigns the current time to the events of this round.
func (c *Core) timestampEvents(gap MonotonicTime) {
	t := &c.timers
	if gap > c.cfg.ElectionTimeout/2 {
		t.resumed = c.now
	}
	if t.heard {
		t.heardAt = c.now
		t.leaderDown = false
		t.sitOuts = sitOuts{}
	}
	if t.heard || t.restart {
		t.sitOuts.timerRestarted()
		c.resetElection()
	}
	if t.disconnected && !t.heard {
		t.leaderDown = true
		t.elect = min(t.elect, c.now+c.jitter(c.cfg.ElectionTimeout/5))
	}
	if t.sampled {
		t.leaderClock.at = c.now
	}
	t.heard, t.restart, t.sampled, t.disconnected = false, false, false, false
}

// resetElection restarts the election timer with fresh jitter.
func (c *Core) resetElection() {
	c.timers.elect = c.now + c.cfg.ElectionTimeout + c.jitter(c.cfg.ElectionTimeout)
}

func (c *Core) jitter(below MonotonicTime) MonotonicTime {
	return MonotonicTime(c.rng.Int64N(int64(max(below, 1))))
}

// PeerDisconnected reports that a member's incoming connection broke. If that is the
// leader, it has probably died, so this node requests and grants pre-votes without
// waiting for a timeout. The hint may be wrong: members that still hear the leader
// refuse.
func (c *Core) PeerDisconnected(from NodeID) {
	if c.role == RoleFollower && c.leader == from {
		c.timers.disconnected = true
	}
}

// LeaderHeardAt returns when a message of a leader last arrived, or 0. It may have been on its way for any time.
func (c *Core) LeaderHeardAt() MonotonicTime { return c.timers.heardAt }

// stalled reports whether a write has been pending for too long for this node to lead.
func (c *Core) stalled() bool { return c.barrier.stalled(c.now, c.cfg.ElectionTimeout/2) }

// hearsLeader reports whether there is a live leader, which may be this node.
func (c *Core) hearsLeader() bool {
	if c.role == RoleLeader {
		return c.Leading()
	}
	return c.timers.heard || !c.timers.leaderDown && c.now-c.timers.heardAt < c.cfg.ElectionTimeout
}

// wake returns when Tick must be called even without events.
func (c *Core) wake() MonotonicTime {
	if c.standalone || c.retiring() {
		return 0
	}
	at := c.timers.elect
	switch {
	case c.elected():
		at = c.now
	case c.role == RoleLeader:
		at = c.leadership.heartbeatAt
		if c.leadership.nextPieceAt != 0 {
			at = min(at, c.leadership.nextPieceAt)
		}
	}
	if p := &c.membership.probation; p.waiting && p.until != 0 {
		at = min(at, p.until)
	}
	if c.download.active() {
		at = min(at, c.download.retryAt)
		if askAt := c.download.askAt(); askAt > c.now {
			at = min(at, askAt)
		}
	}
	return max(at, 1)
}
