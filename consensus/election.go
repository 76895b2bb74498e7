package consensus

// election is one attempt to lead: a pre-vote, then phase one.
type election struct {
	ballot    Ballot
	preparing bool  // phase one has begun
	votes     votes // who would promise, then who has promised in full
	recovery  recovery
}

// follow makes this node a follower; leader 0 means that none is known.
func (c *Core) follow(leader NodeID) {
	c.recordOwnClock()
	c.role = RoleFollower
	c.leader = leader
	c.election = election{}
	c.leadership = leadership{}
	c.giveUpChange(errNotLeader)
	c.reviewLists()
}

// learnOf notes a ballot that some member has promised.
func (c *Core) learnOf(b Ballot) {
	c.seenRound = max(c.seenRound, b.Round)
	if c.role == RoleLeader {
		c.leadership.preempted = true
	}
}

// standForElection starts a pre-vote, unless this node can't vote, is on probation, has a
// stalled disk, or sits this election out.
func (c *Core) standForElection() {
	c.resetElection()
	c.ageIntroduction()
	sitsOut := c.sitsOut()
	if c.contacts.addresses.timedOut(sitsOut) {
		c.reviewLists()
	}
	if c.onProbation() {
		return
	}
	c.offerNewerList()
	switch {
	case !c.votes() && c.membership.record.hasList():
		c.follow(0) // it has lost its leader, as a voter has that stands
	case sitsOut:
		c.timers.sitOuts.add()
		c.follow(0)
	case c.votes() && !c.stalled():
		c.preVote()
	}
}

func (c *Core) preVote() {
	c.role = RoleCandidate
	c.leader = 0
	c.election = election{ballot: c.nextBallot()}
	c.election.votes.add(c.cfg.Node)
	c.giveUpChange(errNotLeader)
	c.reviewLists()
	c.broadcast(Message{
		Type:     MsgPreVote,
		Ballot:   c.election.ballot,
		Promised: c.promised,
		Commit:   c.commit,
	})
}

// nextBallot is above every ballot that this node has seen.
func (c *Core) nextBallot() Ballot {
	return Ballot{Round: c.seenRound + 1, Node: c.cfg.Node}
}

func (c *Core) onPreVote(from NodeID, m *Message) {
	behind := m.Commit+1 < c.log.first
	unfit := behind || c.tooFarBehind(m.Commit) || c.lostItsVote(from, m.Commit)
	c.send(from, Message{
		Type:     MsgPreVoteAnswer,
		Granted:  !unfit && !c.hearsLeader() && m.Ballot.Round > c.promised.Round,
		Ballot:   m.Ballot,
		Promised: c.promised,
	})
	if behind {
		c.offer(from, Ballot{})
	}
}

// tooFarBehind reports whether a candidate with that commit index should yield to others
// for now. It would need the missing log before it could lead. If that transfer outlasts
// its timeout it retries, and better candidates' messages queue behind the data.
func (c *Core) tooFarBehind(commit Slot) bool {
	led := max(c.timers.heardAt, c.timers.leaderClock.at) // by another, or by this node
	return commit+farBehind < c.commit && c.now-led < laggardElectionDelay*c.cfg.ElectionTimeout
}

func (c *Core) onPreVoteAnswer(from NodeID, m *Message) {
	v := &c.election
	if c.role != RoleCandidate || v.preparing || m.Ballot != v.ballot {
		return
	}
	if m.Granted {
		v.votes.add(from)
		if c.lists.quorum.isMetBy(v.votes) {
			c.campaign()
		}
		return
	}
	if m.Promised.Round >= v.ballot.Round {
		c.preVote()
	}
}

// campaign starts phase one with a new ballot. This node's promise counts at once:
// nothing is sent under the ballot until it is durable, and later writes follow it.
func (c *Core) campaign() {
	b := c.nextBallot()
	c.recordOwnClock()
	c.promise(b)
	c.role = RoleCandidate
	c.leader = 0
	c.election = election{ballot: b, preparing: true, recovery: c.ownRecovery()}
	c.election.votes.add(c.cfg.Node)
	c.leadership = leadership{}
	c.timers.sitOuts = sitOuts{}
	c.resetElection()
	c.reviewLists()
	for _, n := range c.contacts.nodes {
		c.sendPrepare(n)
	}
}

func (c *Core) sendPrepare(to NodeID) {
	c.sendAfter(c.barrier.newest, to, Message{
		Type:   MsgPrepare,
		Ballot: c.election.ballot,
		Slot:   c.election.recovery.from,
		Sent:   c.now,
	})
}

// elected reports whether phase one is complete, and this node may lead. Promises of stores
// that the recovered log replaces do not count.
func (c *Core) elected() bool {
	v := &c.election
	if c.role != RoleCandidate || !v.preparing || !c.lists.quorum.isMetBy(v.votes) {
		return false
	}
	// Others answer only once the own promise is durable, but a sole voter needs no answer. After a
	// crash it could use the ballot again, and send its learners other values under it.
	if !c.standalone && c.acceptor.promisedDurably != v.ballot {
		return false
	}
	replaced := c.replaced(v.recovery.from, v.recovery.complete())
	return c.lists.quorum.isMetBy(v.votes&^replaced) && (c.lists.votesInAll &^ replaced).has(c.cfg.Node)
}

func (c *Core) onPromise(from NodeID, m *Message) {
	v := &c.election
	if c.role != RoleCandidate || !v.preparing || m.Ballot != v.ballot {
		return
	}
	if v.recovery.add(from, m) {
		v.votes.add(from)
		c.reviewLists()
	}
}
