package consensus

import "fmt"

// leadership is a leader's state for one ballot.
type leadership struct {
	ballot      Ballot
	clock       clock
	followers   []progress    // by NodeID-1, including the leader's own votes
	preempted   bool          // some member has promised a higher ballot
	preemptedAt MonotonicTime // when that was noticed, plus 1; 0: it was not
	heartbeatAt MonotonicTime // when the next heartbeat is due
	grown       uint64        // cost of all that was proposed
	nextPieceAt MonotonicTime // when a rate-limited follower is next served; 0: none is waiting
	transfer    leadershipTransfer
}

// lead starts a leader term. It accepts the recovered entries again under its own
// ballot, and appends the LeaderStart.
func (c *Core) lead() {
	recovered := c.election.recovery.complete()
	voters := &c.election.recovery.voters
	c.role = RoleLeader
	c.leader = c.cfg.Node
	c.download.stop()
	for i := range recovered {
		e := recovered[i]
		e.Ballot = c.promised
		c.accept(e)
	}
	c.leadership = leadership{
		ballot:      c.promised,
		clock:       c.startClock(),
		followers:   make([]progress, MaxMembers),
		heartbeatAt: c.now,
	}
	for i := range c.leadership.followers {
		f := &c.leadership.followers[i]
		f.next = c.election.recovery.from
		if c.election.votes.has(NodeID(i + 1)) {
			f.heard(voters[i+1].sent)
		}
	}
	c.membership.replacedMembers = c.replaced(c.log.last()+1, nil)
	c.election = election{}
	c.reviewLists()
	c.appendLeaderStart()
}

// startClock continues log time from the end of the recovered log, or from a recent
// clock sample of that log's last leader if that is later.
func (c *Core) startClock() clock {
	r := c.state
	for s := c.applied + 1; s <= c.log.last(); s++ {
		r.apply(c.log.at(s))
	}
	base := r.now
	if l := c.timers.leaderClock; l.ballot == r.leaderBallot && l.ballot != (Ballot{}) && c.now-l.at <= 2*c.cfg.ElectionTimeout {
		base = max(base, l.stamp+LogTime(minElapsed(c.now-l.at, c.cfg.DriftPPM)))
	}
	return clock{base: base, since: c.now}
}

// Leading reports whether this node leads and a majority has recently confirmed it.
// Requests may then be proposed as soon as it is Ready.
func (c *Core) Leading() bool {
	if c.role != RoleLeader {
		return false
	}
	if c.lists.alone {
		return true
	}
	recently := c.now + 1 - min(c.now+1, c.cfg.ElectionTimeout)
	return c.confirmedSince(max(c.timers.resumed, recently)) ||
		c.confirmedSince(c.timers.resumed) && c.lastQuorumContact() >= recently
}

// ConfirmedSince reports whether this node leads, and a quorum has answered heartbeats that it sent at
// that time or later. No later leader had then got anything chosen by that time.
func (c *Core) ConfirmedSince(at MonotonicTime) bool {
	return c.role == RoleLeader && c.confirmedSince(at)
}

// Ready reports whether Propose may be called. It is false while not Leading, and while
// too much is in flight, so that waiting requests are batched.
func (c *Core) Ready() bool {
	limit := Slot(maxInflight)
	if c.lists.alone {
		limit = maxInflightAlone
	}
	return c.role == RoleLeader && c.log.last()-c.commit < limit && c.pending < maxInflightBytes &&
		!c.leadership.transfer.active && c.Leading()
}

// Syncing reports whether the newest entry is neither on this member's disk nor chosen.
func (c *Core) Syncing() bool { return c.log.last() > max(c.barrier.last, c.commit) }

// Propose makes payload the next entry, stamped with the time of the last Tick, and
// returns its slot. An empty payload only advances log time. The core keeps payload, and
// its memory limits count only the length, so there should be little spare capacity.
// It panics unless Ready, or if payload exceeds MaxPayload.
func (c *Core) Propose(payload []byte) Slot {
	if !c.Ready() || len(payload) > MaxPayload {
		panic(fmt.Sprintf("BUG: %d bytes proposed, ready: %v", len(payload), c.Ready()))
	}
	return c.append(KindCommands, payload)
}

// LogTime returns the stamp that an entry proposed at mono would carry. Only
// while Leading.
func (c *Core) LogTime(mono MonotonicTime) LogTime { return c.leadership.clock.at(mono) }

// MonoAt is the inverse of LogTime: the time from which an entry is stamped s or later.
// Only while Leading.
func (c *Core) MonoAt(s LogTime) MonotonicTime { return c.leadership.clock.when(s) }

// append makes a new value the next entry of the log.
func (c *Core) append(kind Kind, payload []byte) Slot {
	s := c.log.last() + 1
	e := Entry{
		Slot:    s,
		Ballot:  c.promised,
		Origin:  c.promised,
		Stamp:   c.leadership.clock.at(c.now),
		Kind:    kind,
		Payload: payload,
	}
	c.leadership.grown += cost(&e)
	c.accept(e)
	return s
}

// onAccepted counts a vote for the leader's ballot. All entries above the commit index
// are stored at that ballot, so these votes can choose nothing else.
func (c *Core) onAccepted(from NodeID, m *Message) {
	if c.role != RoleLeader || m.Ballot != c.promised {
		return
	}
	if m.Slot > c.log.last() {
		// The member has a snapshot with slots that only a later leader can have chosen.
		c.follow(0)
		c.resetElection()
		return
	}
	f := &c.leadership.followers[from-1]
	f.learner = m.Learner
	if m.Slot > f.match && f.bytes >= largeInflightBytes {
		f.advancedAt = c.now + 1
	}
	f.accepted(m.Slot)
	if m.Type == MsgAccepted {
		f.durable = max(f.durable, m.Slot)
	}
	c.countVotes()
}

// countVotes advances the commit index to what a quorum has accepted.
func (c *Core) countVotes() {
	own := c.leadership.followers[c.cfg.Node-1].match
	if c.lists.alone {
		c.commit = max(c.commit, own)
		return
	}
	var matches [MaxMembers]Slot
	matches[c.cfg.Node-1] = own
	for _, n := range c.contacts.nodes {
		if c.counts(n) {
			matches[n-1] = c.leadership.followers[n-1].match
		}
	}
	c.commit = max(c.commit, reachedBy(c.lists.quorum, &matches))
}
