package sim

// termBegins triggers the faults that wait for a new leader, before its first message arrives.
func (sim *Simulation) termBegins(h *host) {
	switch {
	case sim.staleLeader != nil && sim.now < sim.staleLeader.until:
		sim.staleLeader.advance(sim, h)
	case sim.now < sim.shortUntil:
		sim.shorten(h)
	}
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
