package clientsim

import (
	"time"

	"ticketing/consensus"
)

// A way is an open path from a client's machine to the leader, directly or through a follower. No client can know at
// once that its ways have changed, so each bound of bounds.go counts from their last change.

// ways are those of one machine.
type ways struct {
	through   [memberCount]bool
	changedAt time.Duration // also by a new leader, and by a fault that has broken the connections
	noneUntil time.Duration // when there last was no way
	// heardAt is when a member first announced a leader to the client or greeted it, since about changedAt. It is 0 until then.
	heardAt time.Duration
}

func (w *ways) isOpen() bool { return w.through != [memberCount]bool{} }

func (j *judge) waysOf(client machine) *ways { return &j.ways[client-memberCount] }

// surveyWays brings the ways up to date.
func (j *judge) surveyWays() {
	leader := j.w.leader()
	if leader != nil {
		if ballot := leader.server.node.Consensus().Ballot; ballot != j.ballot {
			j.ballot, j.lastLeader = ballot, leader.machine
			j.w.noteFault("%v leads", leader.machine)
			for _, h := range j.w.hosts {
				j.disturb(h.machine)
			}
		}
	}
	for _, h := range j.w.hosts {
		var through [memberCount]bool
		for i, m := range j.w.members {
			through[i] = leader != nil && m.leadsTo(leader) && !m.server.isDraining && j.w.network.connects(h.machine, m.machine)
		}
		ways := j.waysOf(h.machine)
		if through != ways.through {
			ways.through = through
			j.disturb(h.machine)
		}
		if !ways.isOpen() {
			ways.changedAt, ways.noneUntil = j.w.now(), j.w.now()
		}
	}
}

// disturb notes a change of a client's ways.
func (j *judge) disturb(client machine) {
	ways := j.waysOf(client)
	ways.changedAt, ways.heardAt = j.w.now(), 0
}

// hearsOfLeader notes that the client has had reason to ask who leads.
func (j *judge) hearsOfLeader(client machine) {
	if ways := j.waysOf(client); ways.heardAt == 0 {
		ways.heardAt = j.w.now()
	}
}

// leader returns the member that can decide requests, or nil.
func (w *world) leader() *member {
	for _, m := range w.members {
		if !m.runs() || !m.server.node.Serving() {
			continue
		}
		for _, follower := range w.members {
			if follower != m && follower.leadsTo(m) {
				return m
			}
		}
	}
	return nil
}

// leadsTo reports whether m is the leader, or runs and follows it.
func (m *member) leadsTo(leader *member) bool {
	return m == leader || m.runs() && m.server.output.Leader == leader.id() && m.w.network.connects(m.machine, leader.machine)
}

// term is what the judge knows of the latest leader.
type term struct {
	lastLeader machine
	ballot     consensus.Ballot
}
