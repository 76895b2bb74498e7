package sim

import "ticketing/consensus"

// A store is lost and replaced. This fault and those of copies.go never overlap, and happen
// only while all members vote.

// newStore returns an unused store ID.
func (sim *Simulation) newStore() consensus.StoreID {
	sim.stores++
	return consensus.StoreID{byte(sim.stores >> 8), byte(sim.stores)}
}

// membership is what the disk durably holds of the cluster.
func (d *disk) membership() (consensus.MembershipRecord, bool) {
	if d.image.membership == nil {
		return consensus.MembershipRecord{}, false
	}
	r, err := consensus.DecodeMembership(d.image.membership)
	if err != nil {
		checkStorage.failf("the member list on a disk is malformed: %v", err)
	}
	return r, true
}

// canLoseStore reports whether h's store may be lost, or stay away for long: every
// member votes, durably, with the store that it should have.
func (sim *Simulation) canLoseStore(h *host) bool {
	if len(sim.duplicates) > 0 {
		return false
	}
	for _, other := range sim.hosts {
		r, ok := other.disk.membership()
		if !ok || other.onCopy || r.State != consensus.MemberVoter || r.Stores[h.id-1] != h.store {
			return false
		}
	}
	return len(sim.hosts) > 1
}

// skips reports whether f is more than the cluster promises to survive just now.
func (sim *Simulation) skips(h *host, f fault) bool {
	switch f.kind {
	case faultWipe, faultDuplicate, faultRevert:
		return !sim.canLoseStore(h)
	case faultOldCopy:
		return !sim.canDetectCopy(h)
	}
	return false
}

// wipe replaces a store with an empty one, which the operator activates later.
func (sim *Simulation) wipe(h *host, f fault) {
	h.crash("killed; its store is wiped")
	h.disk.close()
	h.gone = &h.disk.image
	h.disk = newDisk(sim.params.RealStore, sim.seed)
	h.store, h.join = sim.newStore(), f.pick&1 == 0
	h.copy = nil
	sim.checks.wiped(h)
	sim.after(f.long, h.restart)
	sim.after(Time(f.pick>>8)%(8*second), func() { sim.replace(h, h.store) })
}

// replace asks the leader to activate a member's new store, until that is chosen.
func (sim *Simulation) replace(h *host, store consensus.StoreID) {
	if sim.checks.members.listed(h.id, store) {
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
	sim.after(operatorAgain, func() { sim.replace(h, store) })
}

// operatorAgain is how soon an operator tries again what did not work.
const operatorAgain = 500 * millisecond
