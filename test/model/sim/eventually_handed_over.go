package sim

// eventuallyHandedOver checks a graceful stop of the leader after the faults have ended. No
// request is left with an unknown outcome, and another node leads without an election timeout.
type eventuallyHandedOver struct {
	since        map[*host]Time // of the leaders that are stopping
	excusedUntil Time
}

// excuse is called when a connection between members ends although the faults have. The leader
// may be without a majority until it is dialled again, and then need an election. A member's rejected
// hello does that on a network that keeps no order.
func (e *eventuallyHandedOver) excuse(sim *Simulation) {
	clear(e.since)
	e.excusedUntil = sim.now + 2*redialAfter + 3*sim.params.ElectionTimeout
}

func (e *eventuallyHandedOver) stopping(sim *Simulation, h *host) {
	calm := !sim.forked && sim.now >= max(e.excusedUntil, Time(sim.checks.calmFrom()))
	if calm && h.leads() && (h.standalone() || len(sim.soundVoters(sim.list())) > 1) {
		e.since[h] = sim.now
	}
}

// installed is called when h has installed a snapshot, which does not show what became of its waiters.
// With the default limit the successor keeps 4 MiB of log, and a leader that hands over needs no snapshot.
// Only a run that has cut that limit, to at most 4 KiB, is excused.
func (e *eventuallyHandedOver) installed(sim *Simulation, h *host) {
	if sim.params.Limits.KeptBytes != 0 {
		delete(e.since, h)
	}
}

// leftOpen is called when a client can't tell from its answer whether a request took effect.
func (e *eventuallyHandedOver) leftOpen(s *session) {
	if _, planned := e.since[s.host]; planned {
		checkHandOver.failf("the leader %v stopped gracefully, but left a request of c%d with an unknown outcome", s.host, s.client.id)
	}
}

// drained is called when h has given its last answers, or is killed for taking too long.
func (e *eventuallyHandedOver) drained(sim *Simulation, h *host) {
	since, planned := e.since[h]
	delete(e.since, h)
	if !planned || sim.list().Voters() == 1 {
		return
	}
	if took := sim.now - since; took >= 2*sim.params.ElectionTimeout {
		checkHandOver.failf("%v took %.3f s to hand over leadership", h, took.Seconds())
	}
	for _, other := range sim.hosts {
		if other != h && other.leads() {
			sim.checks.stats.HandedOver++
			return
		}
	}
	checkHandOver.failf("the leader %v stopped gracefully without a successor", h)
}
