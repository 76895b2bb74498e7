package sim

import (
	"slices"

	"ticketing/consensus"
)

// A store is lost and replaced. This fault and those of copies.go never overlap, and happen
// only while all members vote.

// newStore returns an unused store ID.
func (sim *Simulation) newStore() consensus.StoreID {
	sim.stores++
	return consensus.StoreID{byte(sim.stores >> 8), byte(sim.stores)}
}

// storeNumber counts the stores from 1, in the order in which newStore has made them.
func storeNumber(s consensus.StoreID) int { return int(s[0])<<8 | int(s[1]) }

// record is what the disk durably holds of the cluster.
func (d *image) record() (consensus.MembershipRecord, bool) {
	if d.membership == nil {
		return consensus.MembershipRecord{}, false
	}
	r, err := consensus.DecodeMembership(d.membership)
	if err != nil {
		checkStorage.failf("the member list on a disk is malformed: %v", err)
	}
	return r, true
}

// canLoseStore reports whether h's store may be lost, or stay away for long: no change is
// under way, and every voter votes, durably, with the store that it should have.
func (sim *Simulation) canLoseStore(h *host) bool {
	l := sim.list()
	voters := sim.soundVoters(l)
	if sim.mayForget() || len(sim.duplicates) > 0 || len(voters) < max(3, l.Voters()) || !slices.Contains(voters, h) {
		return false
	}
	for _, other := range voters {
		r, ok := other.disk.image.record()
		if !ok || other.onCopy || r.List.Slot != l.Slot || l.Slot == 0 && (r.State != consensus.MemberVoter || r.Stores[h.id-1] != h.store) {
			return false
		}
	}
	return l.Slot == 0 && !sim.params.changesMembers() || sim.settled()
}

// skips reports whether f is more than the cluster promises to survive just now.
func (sim *Simulation) skips(h *host, f fault) bool {
	switch f.kind {
	case faultWipe, faultDuplicate, faultRevert:
		return !sim.canLoseStore(h)
	case faultOldCopy:
		return !sim.canDetectCopy(h)
	case faultGoBack, faultTakeTurns:
		return !sim.canForget(f)
	}
	return f.kind.isProcedure() && !sim.canOperate(h, f)
}

// wipe replaces a store with an empty one, which the operator activates later: with
// ticket replace-store if ticketd init --member has made the old one, and else by joining.
func (sim *Simulation) wipe(h *host, f fault) {
	h.crash("killed; its store is wiped")
	h.disk.close()
	lost := h.store
	h.gone, sim.lostStores[lost] = &h.disk.image, &h.disk.image
	h.disk = newDisk(sim.params.RealStore, sim.seed)
	h.store, h.join = sim.newStore(), f.pick&1 == 0
	h.copy = nil
	sim.checks.wiped(h)
	p, noticed := sim.newProcedure(f.pick), Time(f.pick>>8)%(8*second)
	if !h.founder() {
		h.dead = true
		p.after(noticed, func() { p.join(h, h.id) })
		return
	}
	sim.checks.asked.begins(sim, new(h.joinRequest(h.id)))
	sim.after(f.long, h.restart)
	p.after(noticed, func() { p.replaceStore(h, lost, h.store) })
}

// replaceStore asks the leader to activate a member's new store, until that is chosen.
func (p *procedure) replaceStore(h *host, lost, store consensus.StoreID) {
	sim := p.sim
	if sim.checks.members.listed(h.id, store) {
		return
	}
	// Learners that wait for a change may fill the list for good. In a run without changes they are
	// replacements, which make room when they are promoted, and nobody would remove this member.
	list := sim.checks.lists.latest()
	noRoom := sim.params.changesMembers() && len(list.Members)-list.Voters() == consensus.MaxLearners
	if list.Slot != 0 && (!isListed(list, lost) || noRoom) {
		h.switchOff("switched off: its member has been removed, or the list has no room for a learner")
		return
	}
	if l := sim.leader(); l != nil {
		l.deliver(l.life, func() {
			if _, err := l.node.Replace(h.id, store, true); err != nil {
				sim.trace.line(sim.now, l.name, "refuse", "store of %s: %v", h.name, err)
				return
			}
			sim.trace.line(sim.now, l.name, "replace", "store of %s", h.name)
		})
	}
	p.after(operatorAgain, func() { p.replaceStore(h, lost, store) })
}

// operatorAgain is how soon an operator tries again what did not work.
const operatorAgain = 500 * millisecond
