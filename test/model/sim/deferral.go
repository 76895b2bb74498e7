package sim

import "ticketing/consensus"

// drawWaiterDelay lets the leaders defer acquires that will only become waiters. Below firstUnrecordedSeed, it picks
// runs that are not recorded as catching a mutation, some with routine renewals and some without. The delay may be
// longer than that of ticketd, so that more faults fall into it.
func drawWaiterDelay(seed uint64, p *Params) {
	if seed >= firstUnrecordedSeed || seed >= firstRenewingSeed && (seed%20 == 2 || seed%10 == 3) {
		p.WaiterDelay = newRNG(seed, streamWaiterDelay).span(millisecond, 20*millisecond)
	}
}

// countDeferrals is called after a round of h. A leader with nothing in flight has no other reason
// to leave commands for a later time.
func (h *host) countDeferrals(now consensus.MonotonicTime) {
	if h.sim.params.RenewalGap == 0 && h.sim.params.WaiterDelay == 0 || !h.node.Serving() || h.out.Wake <= now {
		return
	}
	if st := h.node.Status(); st.PendingBytes > 0 && st.Consensus.Last == st.Consensus.Applied {
		h.sim.checks.stats.Deferrals++
	}
}
