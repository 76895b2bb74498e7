package sim

import (
	"fmt"
	"slices"

	"ticketing/consensus"
)

// Machines enter and leave service. A number can pass from one machine to another, so a host
// is known by its store, and reached by its address.

// maxHosts is how many machines a run can use up.
const maxHosts = 24

// newHost returns a machine with an empty disk, which is not in service yet.
func (sim *Simulation) newHost() *host {
	h := &host{sim: sim, index: len(sim.everyHost), disk: newDisk(sim.params.RealStore, sim.seed)}
	h.addresses = consensus.Addresses{Client: fmt.Sprintf("m%d:5225", h.index+1), Peer: fmt.Sprintf("m%d:5226", h.index+1)}
	h.clock = clock{
		base: consensus.MonotonicTime(sim.clockRand.span(second, 1_000_000*second)),
		rate: sim.drawRate(),
	}
	h.wallAhead = new(Time)
	h.stepWallClock()
	sim.everyHost = append(sim.everyHost, h)
	return h
}

// newAddress returns a peer address at which nothing listens yet.
func (sim *Simulation) newAddress(name string) string {
	sim.addressesMade++
	return fmt.Sprintf("%s%d:5226", name, sim.addressesMade)
}

// commission puts h into service under a number. The second machine with number 2 is n2b.
func (sim *Simulation) commission(h *host, id consensus.NodeID) {
	h.name = fmt.Sprintf("n%d", id)
	if earlier := sim.numbersUsed[id]; earlier > 0 {
		h.name += string(rune('a' + earlier))
	}
	sim.numbersUsed[id]++
	h.id = id
	sim.hosts = append(sim.hosts, h)
}

// found makes the first members, as ticketd init does.
func (sim *Simulation) found() {
	first := consensus.Founders(sim.params.Members)
	for i := range first.Members {
		h := sim.newHost()
		sim.commission(h, first.Members[i].Node)
		if sim.params.Members > 1 {
			h.store, first.Members[i].Addresses = sim.newStore(), h.addresses
		}
		h.first = first
		sim.founders = append(sim.founders, h)
		sim.checks.members.founded(h)
	}
	if sim.params.Changes.ClusterOfOne {
		sim.hosts[0].becomeClusterOfOne()
	}
}

// becomeClusterOfOne is ticketd init --address, on an empty disk or with --convert.
func (h *host) becomeClusterOfOne() {
	h.store = h.sim.newStore()
	h.first = consensus.MemberList{
		Cluster: consensus.ClusterID(h.store),
		Members: []consensus.Member{{Node: h.id, Store: h.store, Voter: true, Addresses: h.addresses}},
	}
	h.sim.checks.members.founded(h)
}

func (h *host) standalone() bool { return h.store == consensus.StoreID{} }

// soleVoter reports whether the store of h says that it is the only voter of a cluster.
func (h *host) soleVoter() bool {
	l := h.first
	if r, _ := h.disk.image.record(); r.List.Slot > l.Slot {
		l = r.List
	}
	own, _ := l.Member(h.id)
	return !h.standalone() && own.Voter && l.Voters() == 1
}

// founder reports whether the store of h was made by ticketd init --member.
func (h *host) founder() bool { return h.first.Slot == 0 && len(h.first.Members) > 1 }

// switchOff takes h out of service for good.
func (h *host) switchOff(why string) {
	h.dead = true
	h.crash(why)
	h.sim.hosts = slices.DeleteFunc(slices.Clone(h.sim.hosts), func(other *host) bool { return other == h })
}

// retire ends a process that has been told of its removal, as ticketd does. Its supervisor
// starts it once more, and then gives up.
func (h *host) retire() {
	sim, life, again := h.sim, h.life, h.retiredIn != 0
	if h.retiredIn == life {
		return
	}
	h.retiredIn = life
	sim.checks.lists.retires(h)
	sim.after(sim.changeRand.span(0, closeTime), func() {
		h.run(life, func() {
			if again {
				h.switchOff("exits: its store has been removed")
				return
			}
			sim.checks.stats.Retired++
			sim.down(h, supervise, func() { h.crash("exits: it has been removed") })
		})
	})
}

// hostOf returns the machine in service that has a store, or nil.
func (sim *Simulation) hostOf(store consensus.StoreID) *host {
	for _, h := range sim.hosts {
		if h.store == store {
			return h
		}
	}
	return nil
}

// imageOf returns what a store durably holds, or held when it was lost. That is never a copy.
// It is nil for a store that has never been created.
func (sim *Simulation) imageOf(store consensus.StoreID) *image {
	for _, h := range sim.everyHost {
		switch {
		case h.store != store:
		case h.realDisk != nil:
			return &h.realDisk.image
		default:
			return &h.disk.image
		}
	}
	return sim.lostStores[store]
}

// list returns the latest list that has been chosen or, before the first, the founders as
// they are now.
func (sim *Simulation) list() consensus.MemberList {
	if l := sim.checks.lists.latest(); l.Slot != 0 {
		return l
	}
	return sim.firstMembers()
}

// firstMembers returns the founders, with the stores that they have now.
func (sim *Simulation) firstMembers() consensus.MemberList {
	l := consensus.MemberList{Members: slices.Clone(sim.founders[0].first.Members)}
	for i, h := range sim.founders {
		l.Members[i].Store = h.store
	}
	return l
}

// sound reports whether m can take part as it is listed, at the latest when the faults end.
func (sim *Simulation) sound(m consensus.Member) bool {
	h := sim.hostOf(m.Store)
	return h != nil && !h.dead && (h.addresses.Peer == m.Peer || h.standalone())
}

// soundVoters returns the hosts of the voters of l that are sound.
func (sim *Simulation) soundVoters(l consensus.MemberList) (hosts []*host) {
	for _, m := range l.Members {
		if m.Voter && sim.sound(m) {
			hosts = append(hosts, sim.hostOf(m.Store))
		}
	}
	return hosts
}

// members returns the hosts in service whose stores are on the latest list.
func (sim *Simulation) members() (hosts []*host) {
	for _, m := range sim.list().Members {
		if h := sim.hostOf(m.Store); h != nil {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// isMember reports whether the store of h is on the latest list. Before the first list, a
// founder's new store is a member only once its replacement of the old one is chosen.
func (h *host) isMember() bool {
	if l := h.sim.checks.lists.latest(); l.Slot != 0 {
		return isListed(l, h.store)
	}
	return h.sim.checks.members.isCurrent(h.id, h.store)
}

// memberWith returns the member of l that has a store, if there is one.
func memberWith(l consensus.MemberList, store consensus.StoreID) (consensus.Member, bool) {
	i := slices.IndexFunc(l.Members, func(m consensus.Member) bool { return m.Store == store })
	if i < 0 {
		return consensus.Member{}, false
	}
	return l.Members[i], true
}

func isListed(l consensus.MemberList, store consensus.StoreID) bool {
	_, ok := memberWith(l, store)
	return ok
}
