package sim

// staleLeader stages the return of a leader with entries that no other node has. Its proposals
// are cut off; it is re-elected while the others are paused, and cut off again; the others
// elect a leader that dies early. The next leader then recovers batches and a LeaderStart of
// past terms, in slots above the last leader's first entry.
type staleLeader struct {
	host  *host // nil: no node has led yet
	until Time
	again bool   // it leads for the second time
	heal  func() // of its links
}

// returnStaleLeader starts the scenario with the current or next leader, unless one is
// running.
func (sim *Simulation) returnStaleLeader(long Time) {
	if sim.staleLeader != nil && sim.now < sim.staleLeader.until {
		return
	}
	sim.staleLeader = &staleLeader{until: sim.now + long}
	if l := sim.leader(); l != nil {
		sim.staleLeader.begin(sim, l)
	}
}

func (r *staleLeader) begin(sim *Simulation, h *host) {
	d := sim.params.ElectionTimeout
	r.host = h
	// Not at once: it has to have something to propose.
	sim.after(sim.faultRand.span(d, 2*d), func() {
		if r.again || !h.leads() || !sim.faulty {
			r.host = nil
			return
		}
		sim.after(3*d/2, sim.network.cut(func(from, _ *host) bool { return from == h }))
		sim.after(4*d, sim.network.cut(func(from, to *host) bool { return from != h && to != h }))
		woken := sim.faultRand.span(3*d, 7*d/2)
		for _, other := range sim.hosts {
			if other != h {
				other.pause()
				sim.after(woken, other.resume)
			}
		}
	})
}

// advance takes the next step when h has begun to lead.
func (r *staleLeader) advance(sim *Simulation, h *host) {
	switch {
	case r.host == nil, h != r.host && !r.again:
		r.begin(sim, h)
	case h == r.host && !r.again:
		r.again = true
		r.heal = sim.network.cut(func(from, to *host) bool { return from == h || to == h })
		sim.after(r.until-sim.now, r.heal)
	case h != r.host && r.again:
		r.endWhenServing(sim, h, h.life)
	}
}

// endWhenServing kills h just after its first entry is chosen, which ends the scenario.
func (r *staleLeader) endWhenServing(sim *Simulation, h *host, life int) {
	switch {
	case h.life != life || sim.now >= r.until || !sim.faulty:
	case !h.node.Serving():
		sim.after(sim.params.Network.Delay, func() { r.endWhenServing(sim, h, life) })
	default:
		r.until = sim.now
		r.heal()
		sim.down(h, 4*sim.params.ElectionTimeout, func() { h.crash("killed by the fault revenant") })
	}
}
