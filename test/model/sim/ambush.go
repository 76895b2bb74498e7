package sim

import "ticketing/consensus"

// A change takes a few milliseconds, so faults at random times rarely hit one. These wait for it.
// When a list is proposed, the leader may reach only the old voters, only the new ones or a random part, or its
// term is cut short. When one is chosen, a member is cut off for long, or the leader or all members are killed.

func (sim *Simulation) ambushes() bool {
	return sim.faulty && sim.changeRand.chance(sim.params.Changes.Ambush)
}

// listProposed may disrupt the term in which h proposes a list, before its first message arrives.
func (sim *Simulation) listProposed(h *host, before, wanted consensus.MemberList) {
	if !sim.ambushes() {
		return
	}
	r := sim.changeRand
	long := r.span(sim.params.ElectionTimeout, 4*second)
	reachesOnly := func(l consensus.MemberList) {
		sim.trace.line(sim.now, h.name, "ambush", "for %.3f s its side has only the voters of %v", long.Seconds(), memberList(l))
		inside := func(x *host) bool {
			m, _ := memberWith(l, x.store)
			return m.Voter
		}
		sim.after(long, sim.network.cut(func(from, to *host) bool { return inside(from) != inside(to) }))
	}
	switch r.IntN(4) {
	case 0:
		reachesOnly(before)
	case 1:
		reachesOnly(wanted)
	case 2: // the list stays on a few disks, to be found or overwritten later
		shape := sim.shape(h, r.Uint64())
		sim.trace.line(sim.now, h.name, "ambush", "cuts %s for %.3f s", sim.describeLinks(shape), long.Seconds())
		sim.after(long, sim.network.cut(shape))
	default:
		sim.trace.line(sim.now, h.name, "ambush", "this term and those of the next %.3f s are cut short", long.Seconds())
		sim.shortUntil = max(sim.shortUntil, sim.now+long)
		sim.shorten(h)
	}
}

// listChosen may keep members from learning that a list is chosen, or make them forget it.
func (sim *Simulation) listChosen() {
	if !sim.ambushes() {
		return
	}
	r := sim.changeRand
	sim.after(r.around(2*(sim.params.Network.Delay+sim.params.SyncTime)), func() {
		if !sim.faulty {
			return
		}
		switch victim := oneOf(r, sim.hosts); r.IntN(3) {
		case 0: // it may miss several changes
			long := r.span(second, 10*second)
			sim.trace.line(sim.now, victim.name, "ambush", "it is cut off for %.3f s", long.Seconds())
			sim.after(long, sim.network.cut(func(from, to *host) bool { return from == victim || to == victim }))
		case 1:
			if l := sim.leader(); l != nil {
				sim.down(l, r.around(second), func() { l.crash("killed as a list is chosen") })
			}
		default:
			for _, h := range sim.hosts {
				sim.down(h, r.around(second/2), func() { h.crash("all killed as a list is chosen") })
			}
		}
	})
}
