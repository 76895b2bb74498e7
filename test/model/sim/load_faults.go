package sim

import (
	"slices"

	"ticketing/consensus"
)

func (r *loadRun) fault(format string, args ...any) {
	r.faults = append(r.faults, len(r.faults))
	r.trace.line(r.now, "--", "fault", format, args...)
}

// changeSpeed makes commits slower or faster without ending the term.
func (r *loadRun) changeSpeed() {
	if r.near != nil && r.rand.chance(0.2) {
		r.near.stopped = true
		r.fault("the near follower %v stops", r.near)
		return
	}
	r.setSpeed(r.rand.chance(0.8), r.rand.chance(0.8))
}

func (r *loadRun) setSpeed(slowLinks, slowDisks bool) {
	r.slowLinks = slowLinks
	r.slowDisks = slowDisks
	r.fault("slow links: %v, slow disks: %v", r.slowLinks, r.slowDisks)
}

// drawInterruption returns a fault after which holders renew all their locks at once, or nil if the run has none.
func (r *loadRun) drawInterruption() func() {
	switch {
	case r.ReleaseOnDisconnect: // a break is then meant to cost locks
		return nil
	case r.Members > 1 && r.rand.chance(0.2):
		r.changesLeader = true
		return r.challengeLeader
	case r.Members > 1 && r.rand.chance(0.25):
		r.changesLeader = true
		return r.addNewcomer()
	case r.rand.chance(0.4):
		r.breaksHolder = true
		return r.breakConnection
	}
	return nil
}

// challengeLeader lets a follower stand for election at once. Either it wins, or the leader begins a new term.
func (r *loadRun) challengeLeader() {
	leader := r.undisturbedLeader()
	r.fault("a follower challenges %v", leader)
	r.startElection(leader)
}

// crashLeader stops the leader for good. The messages that it has under way are lost, and its clients' connections break.
// Both followers must be running.
func (r *loadRun) crashLeader() {
	leader := r.undisturbedLeader()
	r.fault("%v crashes", leader)
	leader.stopped = true
	r.startElection(leader)
	for _, c := range r.conns {
		c.reconnect()
	}
}

// undisturbedLeader returns the leader, which a run must have until its interruption.
func (r *loadRun) undisturbedLeader() *loadMember {
	leader := r.leader()
	if leader == nil {
		checkElections.failf("the leader has stepped down, although nothing but load has troubled it")
	}
	return leader
}

// startElection tells one of the followers to stand, so that no lease has to cover an election timeout.
func (r *loadRun) startElection(leader *loadMember) {
	r.interrupted = true
	r.electionsUntil = r.now + 3*r.electionTimeout()
	r.near = nil // it must not stop any more, since it may lead or be needed for a majority
	followers := slices.DeleteFunc(slices.Clone(r.members), func(m *loadMember) bool { return m == leader || m.stopped })
	candidate := oneOf(r.rand, followers)
	candidate.node.Message(leader.id, &consensus.Message{Type: consensus.MsgTransferLeadership, Ballot: leader.ballot()})
	candidate.wantRound()
}

func (r *loadRun) breakConnection() {
	h := oneOf(r.rand, r.holders)
	r.fault("the connection of %v breaks", h.caller)
	r.interrupted = true
	h.conn.reconnect()
}
