package sim

import (
	"slices"

	"ticketing/consensus"
)

// Members whose states are of different moments may reject each other for good. The manual says to restore such a cluster
// with ticketd recover. The operator here first lets them try, and recovers at the latest when the faults end.

// recoverIfStuck lets the members go on for as long as one of them serves.
func (e *excursion) recoverIfStuck() {
	sim := e.sim
	sim.after(e.r.span(sim.params.Waits.GrantAfter/2, sim.params.Waits.GrantAfter), func() {
		if sim.uneven == e && slices.ContainsFunc(sim.hosts, func(h *host) bool { return h.node != nil && h.node.Serving() }) {
			e.recoverIfStuck()
		} else {
			e.recoverCluster()
		}
	})
}

// termBegins takes the slot of a new leader's first entry. If some state has that slot too, the leader was elected
// without that state, and overwrites what may be chosen there. The members can't always notice that their logs differ.
// One with the other log may then lack the wait and later grants, and give a key a second holder when it leads.
func (e *excursion) termBegins(first consensus.Slot) {
	if first <= e.lastSlot {
		e.sim.checks.stats.LogsApart++
		e.sim.after(0, e.recoverCluster)
	}
}

func (e *excursion) recoverCluster() {
	if sim := e.sim; sim.uneven == e {
		sim.uneven = nil
		sim.newProcedure(e.r.Uint64()).recoverOn(oneOf(e.r, sim.hosts))
	}
}
