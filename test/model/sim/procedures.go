package sim

import (
	"slices"

	"ticketing/consensus"
	"ticketing/node"
)

// What an operator does to the members: the procedures of the manual, and mistakes in them.

// known is the list that the operator goes by: the latest that is done.
func (p *procedure) known() consensus.MemberList {
	if l := p.sim.checks.lists.latestSpread(p.sim); l.Slot != 0 {
		return l
	}
	l := p.sim.firstMembers()
	for i := range l.Members { // a wiped store stays listed until it is replaced
		l.Members[i].Store = p.sim.checks.members.current(l.Members[i].Node)
	}
	return l
}

// grow adds a member, or two at about the same time. A standalone server is converted first.
func (p *procedure) grow() {
	if h := p.sim.hosts[0]; h.standalone() {
		p.convert(h, func() { p.after(p.r.around(second), p.grow) })
		return
	}
	p.join(p.newJoiner(), 0)
	if p.r.chance(0.6) {
		second := p.newJoiner()
		p.after(p.r.around(100*millisecond), func() { p.join(second, 0) })
	}
}

// convert waits until the server is down, and makes it the first member of a cluster.
func (p *procedure) convert(h *host, then func()) {
	if h.node != nil {
		h.stop()
		p.after(commandInterval, func() { p.convert(h, then) })
		return
	}
	h.becomeClusterOfOne()
	p.sim.checks.stats.Converted++
	p.sim.trace.line(p.sim.now, h.name, "convert", "the standalone store becomes a cluster of one")
	h.restart()
	then()
}

func (p *procedure) newJoiner() *host {
	h := p.sim.newHost()
	h.store = p.sim.newStore()
	return h
}

func (h *host) joinRequest(replaces consensus.NodeID) node.MemberRequest {
	return node.MemberRequest{Join: &node.JoinRequest{Store: h.store, Addresses: h.addresses, Replaces: replaces}}
}

// join is ticketd join on h, followed by the start of its service.
func (p *procedure) join(h *host, replaces consensus.NodeID) { p.joinAs(h, h.joinRequest(replaces)) }

func (p *procedure) joinAs(h *host, request node.MemberRequest) {
	h.dead = true
	p.command(request, func(o outcome) {
		if !o.Done {
			h.switchOff("it has not joined")
			return
		}
		h.first, h.join, h.recoveryPeriod = o.by.node.List(), false, 0
		p.after(p.r.around(300*millisecond), func() {
			if h.id == 0 {
				p.sim.commission(h, o.Node)
			}
			h.dead = false
			h.restart()
		})
	})
}

// remove removes h, and often a second member in the same step. Either may be dead.
func (p *procedure) remove(h *host) {
	l, numbers := p.known(), []consensus.NodeID{h.id}
	if p.r.chance(0.5) {
		numbers = union(numbers, oneOf(p.r, l.Members).Node)
	}
	p.removeNumbers(l, numbers)
}

func (p *procedure) removeNumbers(l consensus.MemberList, numbers []consensus.NodeID) {
	sim := p.sim
	if leader := sim.leader(); leader != nil && slices.Contains(numbers, leader.id) {
		sim.checks.stats.LeadersToRemove++
	}
	// A store that is still joining may join again, so its machine is left alone.
	var hosts []*host
	for _, m := range l.Members {
		if h := sim.hostOf(m.Store); h != nil && h.copy != nil && slices.Contains(numbers, m.Node) {
			hosts = append(hosts, h)
		}
	}
	p.command(node.MemberRequest{Remove: numbers}, func(o outcome) {
		for _, h := range hosts {
			if o.Done && p.r.chance(sim.params.Changes.SwitchOff) {
				h.switchOff("switched off: its removal is done")
			}
		}
	})
}

// lose lets a machine die. Some come back, perhaps after another has taken their number.
func (p *procedure) lose(h *host) {
	sim := p.sim
	if p.r.chance(0.5) {
		h.switchOff("the machine is lost for good")
		return
	}
	h.dead = true
	h.crash("the machine seems lost")
	sim.after(min(p.r.span(2*second, 20*second), sim.params.Duration-sim.now), func() {
		if sim.hostOf(h.store) == nil {
			return
		}
		if !isListed(sim.list(), h.store) {
			sim.checks.stats.OldStoresBack++
		}
		h.dead = false
		h.restart()
	})
}

// replace lets h die, and joins another machine in its place.
func (p *procedure) replace(h *host) {
	p.lose(h)
	successor := p.newJoiner()
	p.after(p.r.around(second), func() { p.join(successor, h.id) })
}

// move gives h another address. The list is changed afterwards or beforehand.
func (p *procedure) move(h *host) {
	sim, to := p.sim, h.addresses
	to.Peer = sim.newAddress("moved")
	set := node.MemberRequest{Set: &node.SetRequest{Node: h.id, Addresses: to}}
	relocate := func() {
		h.crash("stopped, to move to " + to.Peer)
		h.addresses, h.misnamed, sim.operator.movedAt = to, "", sim.now
		sim.after(p.r.around(300*millisecond), h.restart)
	}
	if p.r.chance(0.5) && sim.canSpare(h) {
		relocate()
		p.after(p.r.around(second), func() { p.command(set, func(outcome) {}) })
		return
	}
	p.command(set, func(o outcome) {
		if o.Done {
			relocate()
		}
	})
}

// lead moves the leadership to h, which may be a learner, dead or no member.
func (p *procedure) lead(h *host) { p.command(node.MemberRequest{Lead: h.id}, func(outcome) {}) }

// typo makes one of the mistakes that must not cost the quorum.
func (p *procedure) typo(h *host) {
	switch p.r.IntN(5) {
	case 0: // a joiner that never starts, in place of a member that may be alive
		p.command(p.newJoiner().joinRequest(consensus.NodeID(p.r.IntN(2))*h.id), func(outcome) {})
	case 1: // the first store is lost with the answer, and the command is run again
		joiner := p.newJoiner()
		p.command(joiner.joinRequest(0), func(outcome) {
			joiner.store = p.sim.newStore()
			p.join(joiner, 0)
		})
	case 2:
		p.joinWithWrongAddress(p.r.chance(0.5))
	default:
		p.setWrongAddress(h)
	}
}

// joinWithWrongAddress starts a joiner that is not where the list says. If the wrong address is a
// name, the members dial the joiner where its connections come from.
func (p *procedure) joinWithWrongAddress(isName bool) {
	joiner := p.newJoiner()
	request := joiner.joinRequest(0)
	request.Join.Addresses.Peer = p.sim.newAddress("typo")
	if isName {
		joiner.misnamed = request.Join.Addresses.Peer
	}
	p.joinAs(joiner, request)
}

func (p *procedure) setWrongAddress(h *host) {
	to := h.addresses
	to.Peer = p.sim.newAddress("typo")
	p.command(node.MemberRequest{Set: &node.SetRequest{Node: h.id, Addresses: to}}, func(outcome) {})
}

// mend corrects a wrong address or, if there is none, removes the dead members.
func (p *procedure) mend() {
	l := p.known()
	var dead []consensus.NodeID
	for _, m := range l.Members {
		switch h := p.sim.hostOf(m.Store); {
		case h == nil || h.dead:
			dead = append(dead, m.Node)
		case !p.sim.sound(m):
			p.command(node.MemberRequest{Set: &node.SetRequest{Node: m.Node, Addresses: h.addresses}}, func(outcome) {})
			return
		}
	}
	if len(dead) > 0 {
		p.removeNumbers(l, dead)
	}
}
