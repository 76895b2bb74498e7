package node

import (
	"fmt"
	"slices"

	"ticketing/consensus"
)

// The leader gives learners their vote by itself. It never takes a vote away, and never removes a
// member: it can't tell a dead machine from one that is being rebooted.

// promoteLearners begins a change if learners are due to become voters.
func (n *Node) promoteLearners() {
	if n.list.Slot == 0 || n.now < n.promoteAt || !n.isLeader() {
		return
	}
	n.promoteAt = n.now + n.cfg.Consensus.Heartbeat/2
	for i := range n.others {
		if f, _ := n.core.Follower(n.others[i].id); f.Alive && f.CaughtUp {
			n.others[i].caughtUpUntil = n.now + n.cfg.Consensus.ElectionTimeout
		}
	}
	due := n.dueForPromotion()
	if len(due) == 0 {
		return
	}
	if waitingFor, err := n.stepUnderWay(); waitingFor != "" || err != nil {
		return
	}
	wanted := slices.Clone(n.list.Members)
	for i := range wanted {
		if slices.Contains(due, wanted[i].Node) {
			wanted[i].Voter, wanted[i].Replacing = true, false
		}
	}
	// An attempt that fails is repeated, after a pause in which an operator's change can begin.
	n.promotionErr = n.core.Change(wanted, n.down(n.list, wanted))
	n.promoteAt = n.stepDeadline()
}

// dueForPromotion returns the learners that are to become voters now. A replacement takes its
// place back, and until it has, spares wait. They are promoted only to an odd number of voters,
// since an even number needs a larger quorum and survives no more failures.
func (n *Node) dueForPromotion() []consensus.NodeID {
	replacing := len(n.replacements()) > 0
	ready := numbers(n.list.Members, func(m consensus.Member) bool {
		return !m.Voter && m.Replacing == replacing && n.learnerLacks(m.Node) == ""
	})
	if replacing {
		return ready
	}
	voters := n.list.Voters()
	if needed := 1 + voters%2; len(ready) >= needed && voters+needed <= consensus.MaxVoters {
		return ready[:needed]
	}
	return nil
}

func (n *Node) replacements() []consensus.NodeID {
	return numbers(n.list.Members, func(m consensus.Member) bool { return m.Replacing })
}

// learnerLacks returns what a learner must do before it can be promoted, if anything.
func (n *Node) learnerLacks(id consensus.NodeID) string {
	switch m := n.member(id); {
	case m == nil || !m.listed || !m.watchdog.up:
		return fmt.Sprintf("node %d to answer", id)
	case m.dialled.Fallback: // members that it has not dialled could never reach it
		return fmt.Sprintf("node %d to answer at its listed address, %s", id, m.addresses.Peer)
	case n.unfit(id) != "":
		return fmt.Sprintf("node %d, which %s", id, n.unfit(id))
	case n.now >= m.caughtUpUntil:
		return fmt.Sprintf("node %d to catch up", id)
	}
	return ""
}

// Learner returns what the promotion of a learner waits for. It is empty for a voter, and on
// any node but the leader.
func (n *Node) Learner(id consensus.NodeID) string {
	m, listed := n.list.Member(id)
	if !listed || m.Voter || !n.isLeader() {
		return ""
	}
	if lacks := n.learnerLacks(id); lacks != "" {
		return lacks
	}
	switch due := slices.Contains(n.dueForPromotion(), id); {
	case due && n.promotionErr != nil:
		return "its promotion, which is refused: " + n.promotionErr.Error()
	case due:
		return "its promotion to be chosen"
	case len(n.replacements()) > 0:
		return "the replacement of " + consensus.NameNodes(n.replacements())
	case n.list.Voters() == consensus.MaxVoters:
		return "a voter to be removed"
	}
	return "a second learner, or a voter to be removed: the number of voters stays odd"
}
