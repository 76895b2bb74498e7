package sim

import (
	"slices"

	"ticketing/consensus"
)

// inject starts a fault.
func (sim *Simulation) inject(f fault) {
	h := sim.hosts[f.host%len(sim.hosts)]
	if f.atLeader {
		if l := sim.leader(); l != nil {
			h = l
		}
	}
	sim.traceFault(h, f)
	sim.checks.stats.Faults[f.kind]++
	if sim.skips(h, f) {
		return
	}
	if f.kind.isProcedure() {
		sim.operate(h, f)
		return
	}
	switch f.kind {
	case faultCrash:
		sim.down(h, f.long, func() { h.crash("killed") })
	case faultCrashAll:
		for _, h := range sim.hosts {
			sim.down(h, f.long, func() { h.crash("all killed") })
		}
	case faultStop:
		sim.down(h, f.long, h.stop)
	case faultStopAll:
		for _, h := range sim.hosts {
			sim.down(h, f.long, h.stop)
		}
	case faultPause:
		h.pause()
		sim.after(f.long, h.resume)
	case faultDrift:
		h.setRate(f.speed)
		h.stepWallClock()
	case faultSuspend:
		c := picked(f, sim.clients)
		c.suspend()
		sim.after(f.long, c.resume)
	case faultWipe:
		sim.wipe(h, f)
	case faultOldCopy:
		sim.restoreOldCopy(h, f)
	case faultDuplicate:
		sim.startDuplicates(h, f)
	case faultRevert:
		sim.revertLater(h, f)
	case faultGoBack:
		sim.goBack(f)
	case faultTakeTurns:
		sim.takeTurns(f)
	case faultStall, faultSyncFail, faultFull, faultCorrupt:
		sim.breakDisk(h, f)
	default:
		sim.disturbLinks(h, f)
	}
}

// leader is a host whose process thinks that it leads, nil if none does.
func (sim *Simulation) leader() *host {
	for _, h := range sim.hosts {
		if h.leads() {
			return h
		}
	}
	return nil
}

// down takes a process down and brings it back when it has been down for long.
func (sim *Simulation) down(h *host, long Time, end func()) {
	end()
	sim.after(long, h.restart)
	// A process that was asked to stop takes its time.
	sim.after(long+stopTime, h.restart)
}

func (sim *Simulation) breakDisk(h *host, f fault) {
	d := h.disk
	switch f.kind {
	case faultStall:
		d.stalledUntil = max(d.stalledUntil, sim.now+f.long)
	case faultSyncFail:
		d.failNext = h.node != nil
		sim.after(f.long, h.restart)
	case faultFull:
		d.fullUntil = max(d.fullUntil, sim.now+f.long)
	case faultCorrupt:
		h.crash("killed, and its store is damaged")
		d.badUntil = max(d.badUntil, sim.now+f.long)
	}
	sim.after(f.long, h.restart)
}

func (sim *Simulation) disturbLinks(h *host, f fault) {
	switch f.kind {
	case faultPartition:
		sim.after(f.long, sim.network.cut(sim.shape(h, f.pick)))
	case faultSilence:
		sim.network.silence(sim.shape(h, f.pick))
	case faultClog:
		to := picked(f, sim.hosts)
		l := sim.network.link(h, to)
		l.clogged = max(l.clogged, sim.now+f.long)
	case faultDepose:
		sim.depose(h, f)
	case faultLag:
		sim.lag(h, f)
	case faultLongIsolation:
		sim.longIsolation(h, f)
	case faultStaleLeader:
		sim.returnStaleLeader(f.long)
	case faultShortTerms:
		sim.shortUntil = max(sim.shortUntil, sim.now+f.long)
	}
}

// shape chooses the links of a partition: one isolated node, halves, a bridge, one direction
// only, a ring of overlapping majorities, or random links.
func (sim *Simulation) shape(h *host, pick uint64) func(from, to *host) bool {
	side := func(x *host) uint64 { return pick >> 8 >> x.id & 1 }
	switch pick % 6 {
	case 0:
		return func(from, to *host) bool { return from == h || to == h }
	case 1:
		return func(from, to *host) bool { return side(from) != side(to) }
	case 2:
		return func(from, to *host) bool { return side(from) != side(to) && from != h && to != h }
	case 3:
		return func(from, _ *host) bool { return from == h }
	case 4:
		n := len(sim.hosts)
		return func(from, to *host) bool {
			d := (slices.Index(sim.hosts, from) - slices.Index(sim.hosts, to) + n) % n
			return d > 1 && d < n-1
		}
	}
	return func(from, to *host) bool { return pick>>8>>(int(from.id)*consensus.MaxVoters+int(to.id))&1 == 1 }
}

// lag makes links slower than an election: from a node, to it, or both.
func (sim *Simulation) lag(h *host, f fault) {
	most := 3 * sim.params.ElectionTimeout
	sim.network.each(func(from, to *host, l *link) {
		if from == h && f.pick&1 == 0 || to == h && f.pick&2 == 0 {
			l.lag = sim.params.ElectionTimeout/2 + Time(f.pick>>8)%most
			l.lagEnds = max(l.lagEnds, sim.now+f.long)
		}
	})
}

// depose holds up the votes for what h proposes, and then resets its connections. The others
// elect a successor at once, and h learns later what became of its proposals.
func (sim *Simulation) depose(h *host, f fault) {
	h.others(func(from *host) {
		l := sim.network.link(from, h)
		l.clogged = max(l.clogged, sim.now+f.long)
	})
	r := sim.faultRand
	sim.after(r.span(0, 100*millisecond), func() {
		if !sim.faulty {
			return
		}
		h.others(h.giveUp)
		switch r.IntN(4) {
		case 0: // it may miss so much that it needs a snapshot
			long := r.span(second, 5*second)
			h.pause()
			sim.after(long, h.resume)
			sim.after(long, sim.network.cut(func(_, to *host) bool { return to == h }))
		case 1: // its successor does not last either
			sim.after(f.long/2, func() { h.others(sim.resetIfLeader) })
		}
	})
}

func (sim *Simulation) resetIfLeader(h *host) {
	if h.leads() && sim.faulty {
		h.others(h.giveUp)
	}
}

// longIsolation cuts a node off for long while its clock and the others' drift apart as
// far as they can, lets it come back, and kills the leader: it may be the next.
func (sim *Simulation) longIsolation(h *host, f fault) {
	sign := 1.0
	if f.pick&1 == 0 {
		sign = -1
	}
	for _, other := range sim.hosts {
		other.setRate(1 - sign*sim.params.Drift)
	}
	h.setRate(1 + sign*sim.params.Drift)
	heal := sim.network.cut(func(from, to *host) bool { return from == h || to == h })
	sim.after(f.long, func() {
		heal()
		sim.after(Time(f.pick>>8)%(2*second), func() {
			if l := sim.leader(); l != nil && sim.faulty {
				sim.down(l, sim.params.Fault.DownFor, func() { l.crash("killed as the exiled node returns") })
			}
		})
	})
}

// setRate changes the speed of the host's clock, and when its timer is due.
func (h *host) setRate(rate float64) {
	h.clock.setRate(h.sim.now, rate)
	if at := h.wake; at != 0 {
		h.wake = 0
		h.planWake(at)
	}
}
