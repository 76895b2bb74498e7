package sim

import (
	"slices"

	"ticketing/consensus"
	"ticketing/node"
)

// As in the server, members have one connection for each direction. The sender says hello
// first, and whenever its status changes. The receiver accepts the hello or closes, and checks
// before each message that the sender is still admitted.

// redialAfter is about how soon a connection that has ended is begun again.
const redialAfter = 200 * millisecond

// others are the hosts in service that have another number.
func (h *host) others(f func(to *host)) {
	for _, to := range h.sim.hosts {
		if to.id != h.id {
			f(to)
		}
	}
}

// dialledAddress returns the address at which a process with these contacts reaches h, or "".
// The handshake fails where another number answers.
func (h *host) dialledAddress(contacts []consensus.Member) string {
	for i := range contacts {
		if m := &contacts[i]; m.Node == h.id && (m.Peer == h.addresses.Peer || m.Peer == h.misnamed) {
			return m.Peer
		}
	}
	return ""
}

func (h *host) dials(to *host) bool { return to.dialledAddress(h.contacts) != "" }

// peer returns the host that gets what h sends to a number, or nil.
func (h *host) peer(id consensus.NodeID) *host {
	for _, to := range h.sim.hosts {
		if to.id == id && h.dials(to) {
			return to
		}
	}
	return nil
}

// followContacts hangs up where an address is no longer a contact's, and dials the new ones.
// It also closes the connections that come from a number which is none any more.
func (h *host) followContacts() {
	before := h.contacts
	h.contacts = h.node.Contacts()
	h.others(func(to *host) {
		if to.dialledAddress(before) != to.dialledAddress(h.contacts) {
			l := h.sim.network.link(h, to)
			h.notifyDisconnect(to, l)
			l.hangUp()
			h.connect(to)
		}
		if l := h.sim.network.link(to, h); l.said != nil && hasNumber(before, to.id) && !hasNumber(h.contacts, to.id) {
			to.redial(h, l.conn)
		}
	})
}

func hasNumber(contacts []consensus.Member, id consensus.NodeID) bool {
	return slices.ContainsFunc(contacts, func(m consensus.Member) bool { return m.Node == id })
}

// joinNetwork connects a new process with the others. They never dial a duplicate, which has
// another address.
func (h *host) joinNetwork() {
	for _, former := range h.sim.formerMembers { // they have given up on a machine that was dead
		if !h.onCopy && h.sim.network.link(former, h).said == nil {
			former.connect(h)
		}
	}
	h.others(func(to *host) {
		h.connect(to)
		switch {
		case h.index >= maxHosts, h.first.Generation < h.sim.generation():
		case h.misnamed != "": // its own connection prompts theirs
			to.connect(h)
		default:
			h.sim.after(h.sim.netRand.around(redialAfter/4), func() { to.connect(h) })
		}
	})
}

// leaveNetwork ends the connections of a process that has ended.
func (h *host) leaveNetwork() {
	h.others(func(to *host) {
		l := h.sim.network.link(h, to)
		h.notifyDisconnect(to, l)
		l.hangUp()
		h.sim.network.link(to, h).hangUp()
	})
}

// notifyDisconnect lets another member notice that its connection from this one ends, if
// the network lets it.
func (h *host) notifyDisconnect(to *host, l *link) {
	said := l.said
	if said == nil || l.cuts > 0 || l.silent {
		return
	}
	h.sim.after(h.sim.network.delay(l), func() {
		if l.cuts > 0 || to.node == nil {
			return
		}
		to.deliver(to.life, func() {
			if to.node.AcceptsFrom(said) {
				to.node.PeerDisconnected(h.id)
			}
		})
	})
}

// connect begins a connection to another host, if the process has its address.
func (h *host) connect(to *host) {
	if address := to.dialledAddress(h.contacts); address != "" {
		h.sim.network.link(h, to).hangUp()
		h.node.PeerConnected(to.id, node.Dialled{Address: to.addresses.Peer, Fallback: address != to.addresses.Peer})
		h.sendHello(to)
	}
}

func (l *link) hangUp() {
	l.conn++
	l.said, l.silent = nil, false
}

// giveUp ends a connection on which no answers come, and begins another.
func (h *host) giveUp(to *host) {
	if l := h.sim.network.link(h, to); l.said != nil {
		h.sim.trace.line(h.sim.now, h.name, "redial", "%s does not answer", to.name)
		h.notifyDisconnect(to, l)
		h.redial(to, l.conn)
	}
}

// sendHello says hello to another member, if that is possible yet.
func (h *host) sendHello(to *host) {
	if !h.dials(to) {
		return
	}
	hello, ok := h.node.Hello()
	if !ok {
		return // Output.Hello will say when
	}
	sim, l := h.sim, h.sim.network.link(h, to)
	l.said = &hello
	l.helloAt = max(sim.now+sim.network.delay(l), l.clogged, l.helloAt)
	l.last = max(l.last, l.helloAt)
	conn, program := l.conn, h.program
	lost := sim.faulty && sim.netRand.chance(sim.params.Network.Loss)
	sim.at(l.helloAt, func() {
		switch {
		case l.conn != conn, l.silent:
		case to.dead: // its start will make the others dial
			l.hangUp()
		case lost, l.cuts > 0, to.node == nil:
			h.redial(to, conn)
		default:
			to.deliver(to.life, func() { to.handleHello(h, hello, program, conn) })
		}
	})
}

// handleHello handles the hello of another member, or closes the connection.
func (h *host) handleHello(from *host, hello consensus.Hello, program node.Program, conn int) {
	err := h.node.HandleHello(&hello, program)
	if err != nil {
		// A network that keeps no order goes on reordering after the faults, and a hello looks
		// stale once a later vote has overtaken it. That can't happen on a real connection.
		if !h.sim.params.Network.Ordered {
			h.sim.checks.calm.excuse(h.sim)
			if from.isMember() && !from.onCopy { // a copy or a removed member is no part of the majority
				h.sim.checks.handedOver.excuse(h.sim)
			}
		}
		h.reject(from, conn, err)
		return
	}
	h.sim.trace.line(h.sim.now, h.name, "meet", "%s, %v, incarnation %d", from.name, hello.State, hello.Self.Incarnation)
}

// reject closes a connection from another member, which is told why if the network lets it.
func (h *host) reject(from *host, conn int, why error) {
	sim, back, life := h.sim, h.sim.network.link(h, from), from.life
	sim.checks.stats.Rejected++
	sim.trace.line(sim.now, h.name, "refuse", "%s: %v", from.name, why)
	if sim.network.link(from, h).conn != conn {
		return
	}
	from.redial(h, conn)
	sim.after(sim.network.delay(back), func() {
		if back.cuts > 0 {
			return
		}
		from.deliver(life, func() {
			from.node.RejectedBy(h.id, why.Error())
			if from.reverted && !from.toldStale {
				from.toldStale = true
				sim.checks.stats.RejectedAsStale++
			}
		})
	})
}

// turnAway closes the connection of a process that the node takes for a copy.
func (h *host) turnAway(found consensus.Copy) {
	for _, from := range slices.Concat(h.sim.hosts, h.sim.duplicates) {
		if l := h.sim.network.link(from, h); l.said != nil && l.said.Self.Process == found.Process && !from.reverted {
			h.sim.checks.stats.CopiesTurnedAway++
			h.reject(from, l.conn, found)
		}
	}
}

// redial begins the connection again some time after it has ended.
func (h *host) redial(to *host, conn int) {
	l := h.sim.network.link(h, to)
	if l.conn != conn {
		return
	}
	l.hangUp()
	conn = l.conn
	h.sim.after(redialAfter/2+h.sim.netRand.around(redialAfter/2), func() {
		if l.conn == conn {
			h.connect(to)
		}
	})
}

// handleMessage handles a message of another member, if that one is admitted.
func (h *host) handleMessage(from *host, as *consensus.Hello, m *consensus.Message) {
	if !h.node.AcceptsFrom(as) {
		h.sim.checks.stats.NotAdmitted++
		return
	}
	h.sim.checks.heard(h, as, m)
	if h.sim.trace.wanted() {
		h.sim.trace.line(h.sim.now, h.name, "recv", "%s %v", from.name, (*message)(m))
	}
	h.node.Message(from.id, m)
}
