package sim

import (
	"slices"

	"ticketing/consensus"
)

// eventuallyChanged checks that changes come to an end once the faults have: no command is
// left waiting, what was wrong with the list could be put right, learners are promoted, and
// removed members have retired.
func eventuallyChanged(sim *Simulation) *Failure {
	for _, c := range sim.operator.commands {
		return Recovery.failure("%v never ends: it waits for %q, and the last refusal was: %v",
			memberRequest(*c.request), c.waitingFor, sim.operator.lastRefusal)
	}
	l := sim.list()
	for _, m := range l.Members {
		switch {
		case !sim.sound(m):
			return Recovery.failure("node %d of %v can be neither removed nor corrected: %v", m.Node, memberList(l), sim.operator.lastRefusal)
		case awaitsPromotion(l, m):
			return Recovery.failure("%v is never promoted in %v", sim.hostOf(m.Store), memberList(l))
		}
	}
	for _, h := range sim.hosts {
		switch listed := isListed(l, h.store); {
		case h.node == nil:
		case listed && h.node.List().Slot != l.Slot:
			return Recovery.failure("%v never applies the list of slot %d", h, l.Slot)
		case listed && h.node.ChangeState().Phase != consensus.ChangeNone:
			return Recovery.failure("%v still reports a change as under way", h)
		case !listed && h.knowsItWasListed() && slices.ContainsFunc(sim.members(), h.dials):
			return Recovery.failure("%v has been removed and can reach a member, but never retires", h)
		}
	}
	for _, h := range sim.formerMembers {
		switch {
		case h.node.Retired() == consensus.Superseded:
			sim.checks.stats.Superseded++
		case h.clusterID() != sim.predecessor: // it can't tell the successor from an old disk
		case h.node.Retired() == consensus.NotRetired && slices.ContainsFunc(sim.members(), h.dials):
			return Recovery.failure("%v dials a member of the cluster that has succeeded its own, but never retires", h)
		}
	}
	return nil
}

// awaitsPromotion reports whether the leader must make m a voter, once it has caught up.
func awaitsPromotion(l consensus.MemberList, m consensus.Member) bool {
	voters := l.Voters()
	return !m.Voter && voters < consensus.MaxVoters && (m.Replacing || voters%2 == 0 || len(l.Members)-voters >= 2)
}

// knowsItWasListed reports whether the store of h has been a member, and has heard of that. A
// replacement that never heard looks like any new store that waits for ticket replace-store.
func (h *host) knowsItWasListed() bool {
	r, _ := h.disk.image.record()
	return h.sim.checks.members.listed(h.id, h.store) && (len(r.Newest.Members) > 0 || r.Stores[h.id-1] == h.store)
}
