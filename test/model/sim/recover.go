package sim

import (
	"slices"

	"ticketing/consensus"
)

// A majority is lost, and ticketd recover makes a cluster of one out of a survivor. That has a
// new log, so the checkers of the log begin again. Those that use only what clients see go on:
// no key gets a second holder, and tokens rise.

// canRecover reports whether h can be the survivor now.
func (sim *Simulation) canRecover(h *host) bool {
	return sim.operator.procedures == 0 && len(sim.duplicates) == 0 && sim.checks.rules.membersMayChange() &&
		!h.dead && h.copy != nil && isListed(sim.list(), h.store)
}

// recoverOn loses all other machines. Some of them come back later.
func (p *procedure) recoverOn(survivor *host) {
	sim := p.sim
	for _, h := range slices.Concat(sim.hosts, sim.formerMembers) {
		h.switchOff("lost with the majority, or stopped for the recovery")
	}
	sim.formerMembers = nil
	for _, h := range sim.everyHost {
		if h != survivor && h.first.Generation == survivor.first.Generation && h.needsOthers() && p.r.chance(0.3) {
			sim.formerMembers = append(sim.formerMembers, h)
			sim.after(p.r.span(0, sim.params.Duration-sim.now), h.returnAsFormerMember)
		}
	}
	h := sim.newHost()
	h.addresses = survivor.addresses
	sim.commission(h, survivor.id)
	sim.forked = false
	sim.checks.newLog()
	h.becomeClusterOfOne()
	h.first.Generation = survivor.first.Generation + 1
	h.first.Cluster = survivor.clusterID().Successor(h.first.Cluster)
	sim.predecessor = survivor.clusterID()
	h.recoveryPeriod, h.tokenFloor = sim.params.longestLease(), sim.checks.tokens.last
	sim.founders, sim.params.UpgradeDelay = []*host{h}, 0
	sim.params.StayOnOldRules = false
	sim.checks.stats.Recovered++
	sim.trace.line(sim.now, h.name, "recover", "a cluster of one takes the place of %s, and grants nothing for %.0f s", survivor.name, Time(h.recoveryPeriod).Seconds())
	p.after(p.r.around(100*millisecond), h.restart)
}

// clusterID returns the ID that the store of h has for its cluster. Members that have missed the replacement
// of a store without a list have another.
func (h *host) clusterID() consensus.ClusterID {
	r, _ := h.disk.image.record()
	return r.ClusterID()
}

// needsOthers reports whether h has been a member, and is no majority by itself. An old member
// that is one can't be stopped.
func (h *host) needsOthers() bool {
	r, ok := h.disk.image.record()
	if r.List.Slot == 0 {
		return ok && h.founder() && r.State == consensus.MemberVoter
	}
	return r.List.Voters() > 1 && h.retiredIn == 0 && !h.disk.image.hasListAfter(r.List.Slot)
}

// hasListAfter reports whether a restart could put a later list in force.
func (d *image) hasListAfter(slot consensus.Slot) bool {
	return slices.ContainsFunc(d.entries, func(e consensus.Entry) bool {
		return e.Slot > slot && e.Kind == consensus.KindLeaderStartWithList
	})
}

// returnAsFormerMember starts h on its old store. As with a copy, nobody may take its messages.
// Former members never meet each other, because nothing could stop a quorum of them.
func (h *host) returnAsFormerMember() {
	if slices.Contains(h.sim.formerMembers, h) {
		h.dead, h.onCopy = false, true
		h.disk.heal()
		h.restart()
	}
}

// generation counts the recoveries so far.
func (sim *Simulation) generation() uint32 { return sim.founders[0].first.Generation }
