package sim

import (
	"fmt"

	"ticketing/consensus"
)

// Processes run on copies of stores: an old copy is restored for a while, duplicates run
// beside the members, or a member is reverted to a snapshot of its disk for good.

// canDetectCopy reports whether every other member can tell the copy of h's store
// from the store: it has recorded that the store was started since, or is in a
// process other than the one that would run on the copy.
func (sim *Simulation) canDetectCopy(h *host) bool {
	if h.copy == nil || h.copy.membership == nil || !sim.canLoseStore(h) || !sim.isOfLatestList(h.copy) {
		return false
	}
	old, _ := h.copy.record()
	for _, other := range sim.members() {
		r, _ := other.disk.image.record()
		if other != h && r.LastSeen[h.id-1].Incarnation <= old.Incarnation {
			return false
		}
	}
	return old.State == consensus.MemberVoter
}

// isOfLatestList reports whether a copy has the members that the cluster has now. One from
// the time when its store was the sole voter is its own majority, and can't always be stopped.
func (sim *Simulation) isOfLatestList(copied *image) bool {
	r, _ := copied.record()
	return r.List.Slot == sim.checks.lists.latest().Slot
}

// restoreOldCopy runs a member on an old copy of its store, until the operator sees it.
func (sim *Simulation) restoreOldCopy(h *host, f fault) {
	h.crash("killed; a stale copy of its store is restored")
	h.realDisk, h.disk = h.disk, &disk{image: h.copy.clone()}
	h.onCopy = true
	sim.checks.stats.OldCopies++
	h.restart()
	h.tryAgain(f.long)
	sim.after(f.long, h.restoreRealDisk)
}

// tryAgain restarts a process on a copy, as an operator might who sees it rejected.
func (h *host) tryAgain(long Time) {
	for i := range Time(2) {
		h.sim.after((i+1)*long/3, func() {
			if h.onCopy && h.node != nil {
				h.crash("restarted after being rejected")
				h.restart()
			}
		})
	}
}

// restoreRealDisk ends restoreOldCopy.
func (h *host) restoreRealDisk() {
	if h.realDisk == nil || h.reverted {
		return
	}
	h.crash("stopped; its real store is put back")
	h.disk, h.realDisk = h.realDisk, nil
	h.onCopy = false
	h.restart()
}

// startDuplicates runs a second process of h, and perhaps of other members, on copies of
// their stores. A copy that is taken at this moment differs in nothing from its store.
func (sim *Simulation) startDuplicates(h *host, f fault) {
	for _, member := range sim.soundVoters(sim.list()) {
		if member != h && f.pick>>8>>member.id&1 == 0 {
			continue
		}
		source := &member.disk.image
		if f.pick&3 == 0 && member.copy != nil && sim.isOfLatestList(member.copy) {
			source = member.copy
		}
		duplicate := &host{
			sim: sim, id: member.id, index: maxHosts + member.index, name: fmt.Sprintf("%s'", member.name),
			store: member.store, first: member.first, wallAhead: member.wallAhead, onCopy: true,
			disk: &disk{image: source.clone()}, clock: clock{base: member.clock.base, rate: sim.drawRate()},
		}
		sim.checks.stats.Duplicates++
		sim.duplicates = append(sim.duplicates, duplicate)
		duplicate.restart()
		duplicate.tryAgain(f.long)
	}
	sim.after(f.long, sim.stopDuplicates)
}

func (sim *Simulation) stopDuplicates() {
	for _, duplicate := range sim.duplicates {
		duplicate.away = true
		duplicate.crash("the duplicate process is stopped")
	}
	sim.duplicates = nil
}

// revertLater takes a snapshot of h's disk, and reverts h to it later if some member can
// tell by then. Often another member is cut off meanwhile, so that it can't.
func (sim *Simulation) revertLater(h *host, f fault) {
	snapshot, store := h.disk.image.clone(), h.store
	age := second + Time(f.pick>>8)%(3*second)
	if lagging := picked(f, sim.hosts); lagging != h {
		sim.after(age, sim.network.cut(func(from, to *host) bool { return from == lagging || to == lagging }))
	}
	sim.after(age, func() {
		if sim.faulty && h.store == store && sim.canLoseStore(h) && sim.isOfLatestList(&snapshot) && sim.knownToBeBeyond(h, snapshot.last()) {
			h.needsVerdict = true
			h.revert(snapshot, f.long)
		}
	})
}

// knownToBeBeyond reports whether another member has recorded that h's log goes beyond last.
func (sim *Simulation) knownToBeBeyond(h *host, last consensus.Slot) bool {
	for _, other := range sim.soundVoters(sim.list()) {
		if r, _ := other.disk.image.record(); other != h && r.LastSeen[h.id-1].Last > last {
			return true
		}
	}
	return false
}

// revert runs h on a snapshot of its disk, until the operator replaces the store.
func (h *host) revert(snapshot image, long Time) {
	h.crash("killed; its disk is reverted to a snapshot")
	h.realDisk, h.disk = h.disk, &disk{image: snapshot}
	h.onCopy, h.reverted = true, true
	h.sim.checks.stats.Reverted++
	h.restart()
	h.tryAgain(long)
	h.sim.after(long, h.replaceReverted)
}

// limitWaitForVerdict ends a revert in time if other faults hold up the verdict on this
// process. A member that can't be asked within an election timeout protects nobody.
func (h *host) limitWaitForVerdict() {
	life := h.life
	h.sim.after(h.sim.params.ElectionTimeout*8/10, func() {
		if h.life == life && !h.toldStale {
			h.replaceReverted()
		}
	})
}

// replaceReverted ends a revert. The store's latest state is gone, so it has to be replaced.
func (h *host) replaceReverted() {
	if !h.reverted {
		return
	}
	h.crash("stopped; it has been reverted")
	h.disk, h.realDisk = h.realDisk, nil
	h.onCopy, h.reverted, h.needsVerdict = false, false, false
	h.sim.wipe(h, fault{})
}
