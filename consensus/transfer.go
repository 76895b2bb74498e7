package consensus

import (
	"cmp"
	"fmt"
	"slices"
)

// leadershipTransfer is a planned change of leader.
type leadershipTransfer struct {
	active    bool
	began     MonotonicTime
	until     MonotonicTime // when it is abandoned
	only      NodeID        // the one follower that may take over; 0: any
	successor NodeID        // the follower that was asked last
	askedAt   MonotonicTime
}

// succeeding reports whether a follower was asked to take over and still may. A higher
// ballot is then probably the successor's, and must not be preempted.
func (h *leadershipTransfer) succeeding() bool { return h.active && h.successor != 0 }

// TransferLeadership stops proposing and tells a follower that has caught up to start phase
// one, if possible the one that has been up longest. If none takes over within two election
// timeouts, this node resumes. Chosen entries are still delivered. It does nothing unless this
// node leads, and is not the only voter.
func (c *Core) TransferLeadership() {
	if c.role != RoleLeader || c.lists.alone {
		return
	}
	h := &c.leadership.transfer
	if !h.active {
		*h = leadershipTransfer{active: true, began: c.now, until: c.now + 2*c.cfg.ElectionTimeout}
	}
	h.only = 0
}

// TransferTo is TransferLeadership to one given voter. It refuses one that could not take over
// soon, because no request is served meanwhile.
func (c *Core) TransferTo(n NodeID) error {
	h := &c.leadership.transfer
	f, known := c.Follower(n)
	switch {
	case c.role != RoleLeader:
		return errNotLeader
	case n == c.cfg.Node || h.active && h.only == n:
		return nil
	case h.active:
		return errTransferring
	case !known:
		return fmt.Errorf("there is no node %d in this cluster", n)
	case f.Learner || !c.lists.votesInAll.has(n):
		return fmt.Errorf("node %d is not a voter, and so can't lead", n)
	case !f.Alive || !f.CaughtUp:
		err := fmt.Errorf("node %d does not answer or has not caught up, and so can't lead", n)
		if c.now-c.leadership.clock.since < c.cfg.ElectionTimeout { // its first answer may be on its way
			err = fmt.Errorf("%w: %w", err, ErrTryAgain)
		}
		return err
	}
	c.TransferLeadership()
	h.only, c.leadership.heartbeatAt = n, c.now
	return nil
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

// askSuccessor asks an up-to-date follower to take over. It tries them in turn, in case one
// does not react.
//
// The turns begin with the follower that has been up longest. Clients have had the most time to
// connect to it, and in a rolling restart the others have only just come back. It may lack the
// latest entries, so it gets one heartbeat interval to catch up before a younger one is asked.
func (c *Core) askSuccessor() {
	h, upSince := &c.leadership.transfer, &c.membership.admittedAt
	byAge := slices.SortedStableFunc(slices.Values(c.contacts.nodes), func(a, b NodeID) int {
		return cmp.Compare(upSince[a-1], upSince[b-1])
	})
	next := slices.Index(byAge, h.successor) + 1
	isPatient := c.now-h.began < c.cfg.Heartbeat
	var awaited NodeID // the oldest follower that is still catching up
	for _, to := range slices.Concat(byAge[next:], byAge[:next]) {
		f := &c.leadership.followers[to-1]
		switch {
		case !c.maySucceed(to) || !c.alive(f):
		case f.match < c.log.last():
			awaited = cmp.Or(awaited, to)
		case isPatient && awaited != 0 && upSince[awaited-1] < upSince[to-1]:
			return
		default:
			h.successor, h.askedAt = to, c.now
			c.send(to, Message{Type: MsgTransferLeadership, Ballot: c.promised})
			return
		}
	}
}

// maySucceed reports whether n is wanted as the successor, and would stand if it were asked: a
// promoted learner does so only once it has applied its promotion.
func (c *Core) maySucceed(n NodeID) bool {
	only := c.leadership.transfer.only
	return n != c.cfg.Node && (only == 0 || only == n) && c.lists.votesInAll.has(n) &&
		(c.lists.inForce.Slot == 0 || c.membership.peers[n-1].State == MemberVoter)
}

func (c *Core) onTransferLeadership(from NodeID, m *Message) {
	if c.role == RoleFollower && c.leader == from && m.Ballot == c.promised && c.votes() {
		c.campaign()
	}
}
