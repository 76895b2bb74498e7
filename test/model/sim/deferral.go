package sim

import "ticketing/consensus"

// drawWaiterDelay lets the leaders defer acquires that will only become waiters. The delay may be
// longer than that of ticketd, so that more faults fall into it.
func drawWaiterDelay(r rng, p *Params) { p.WaiterDelay = r.span(millisecond, 20*millisecond) }

// drawCommitNotices limits the leaders' commit notices, to at most as many as ticketd allows.
func drawCommitNotices(r rng, p *Params) { p.CommitNoticesMax = r.between(1, 8) }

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
