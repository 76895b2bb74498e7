package consensus

// leadershipTransfer is a planned change of leader.
type leadershipTransfer struct {
	active    bool
	until     MonotonicTime // when it is abandoned
	successor NodeID        // the follower that was asked last
	askedAt   MonotonicTime
}

// succeeding reports whether a follower was asked to take over and still may. A higher
// ballot is then probably the successor's, and must not be preempted.
func (h *leadershipTransfer) succeeding() bool { return h.active && h.successor != 0 }

// TransferLeadership stops proposing and tells the first follower that has caught up to
// start phase one. If none takes over within two election timeouts, this node resumes.
// Chosen entries are still delivered. It does nothing unless this node leads a cluster.
func (c *Core) TransferLeadership() {
	if c.role == RoleLeader && len(c.cfg.List.Members) > 1 && !c.leadership.transfer.active {
		c.leadership.transfer = leadershipTransfer{active: true, until: c.now + 2*c.cfg.ElectionTimeout}
	}
}

// TransferringLeadership reports whether a transfer has neither completed nor been
// abandoned.
func (c *Core) TransferringLeadership() bool {
	return c.role == RoleLeader && c.leadership.transfer.active
}

func (c *Core) tickTransfer() {
	h := &c.leadership.transfer
	switch {
	case !h.active:
	case c.now >= h.until:
		*h = leadershipTransfer{}
	case h.successor == 0 || c.now-h.askedAt >= c.cfg.ElectionTimeout/2:
		c.askSuccessor()
	}
}

// askSuccessor asks an up-to-date follower to take over. It tries them in turn, in
// case one does not react.
func (c *Core) askSuccessor() {
	h := &c.leadership.transfer
	n := NodeID(len(c.cfg.List.Members))
	for i := NodeID(1); i <= n; i++ {
		to := (h.successor+i-1)%n + 1
		f := &c.leadership.followers[to-1]
		if to == c.cfg.Node || !c.alive(f) || f.match < c.log.last() {
			continue
		}
		h.successor, h.askedAt = to, c.now
		c.send(to, Message{Type: MsgTransferLeadership, Ballot: c.promised})
		return
	}
}

func (c *Core) onTransferLeadership(from NodeID, m *Message) {
	if c.role == RoleFollower && c.leader == from && m.Ballot == c.promised {
		c.campaign()
	}
}
