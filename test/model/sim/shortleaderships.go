package sim

import (
	"slices"

	"ticketing/consensus"
)

// termBegins triggers the faults that wait for a new leader, before its first message arrives.
func (sim *Simulation) termBegins(h *host) {
	if sim.uneven != nil {
		sim.uneven.termBegins(h.node.Consensus().Last)
	}
	switch {
	case sim.staleLeader != nil && sim.now < sim.staleLeader.until:
		sim.staleLeader.advance(sim, h)
	case sim.now < sim.shortUntil:
		sim.shorten(h)
	case sim.now < sim.fragileUntil:
		h.fatalSlot = h.node.Consensus().Last + consensus.Slot(sim.faultRand.IntN(3))
	}
}

// perhapsDieBetweenEntries is called after a round. It kills a new leader as soon as it has written and sent the entry
// in fatalSlot, which is its first, its wait or its clock.
func (h *host) perhapsDieBetweenEntries() {
	sim, life := h.sim, h.life
	wrote := func(w consensus.Write) bool { return len(w.Entries) > 0 && slotsOf(w.Entries).last >= h.fatalSlot }
	if h.fatalSlot == 0 || !sim.faulty || !slices.ContainsFunc(h.out.Writes, wrote) {
		return
	}
	h.pause() // while these writes and messages are on their way
	sim.after(50*millisecond, func() {
		if h.life == life && sim.faulty {
			sim.down(h, sim.faultRand.around(second/2), func() { h.crash("killed between its first entries") })
		}
	})
}

// shorten disrupts the term that h has just begun: it cuts some or all of its links, or kills
// it around the time that its first entries are chosen. A series of such terms leaves entries
// of many leaders on few disks each.
func (sim *Simulation) shorten(h *host) {
	r := sim.faultRand
	d := sim.params.ElectionTimeout
	switch r.IntN(4) {
	case 0:
		sim.after(r.span(d/2, 3*d), sim.network.cut(func(from, _ *host) bool { return from == h }))
	case 1:
		reached := r.Uint64()
		sim.after(r.span(d/2, 3*d), sim.network.cut(func(from, to *host) bool {
			return from == h && reached>>to.id&1 == 0
		}))
	case 2:
		life := h.life
		sim.after(r.around(4*(sim.params.Network.Delay+sim.params.SyncTime)), func() {
			if h.life == life && sim.faulty {
				sim.down(h, r.around(d), func() { h.crash("killed by the fault short-reigns") })
			}
		})
	}
}
