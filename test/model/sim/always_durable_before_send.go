package sim

import "ticketing/consensus"

// alwaysDurableBeforeSend checks that a promise is on its sender's disk before its ballot is used, and
// so is every acknowledged slot that is not chosen. A ballot has one leader, in one process,
// on the node that it names.
type alwaysDurableBeforeSend struct {
	// shown is the slot up to which a process's acknowledgements are checked.
	shown   map[*host]shownUpTo
	leaders map[consensus.Ballot]leading
}

type shownUpTo struct {
	life   int
	ballot consensus.Ballot
	slot   consensus.Slot
}

type leading struct {
	host *host
	life int
}

// leaves: h sends m.
func (a *alwaysDurableBeforeSend) leaves(sim *Simulation, h *host, m *consensus.Message) {
	switch m.Type {
	case consensus.MsgPrepare, consensus.MsgPromise, consensus.MsgHeartbeat, consensus.MsgAccept:
	case consensus.MsgAccepted, consensus.MsgHeartbeatResponse:
		a.acknowledges(sim, h, m)
	default:
		return
	}
	if d := &h.disk.image; d.promised.Less(m.Ballot) {
		checkVotes.failf("%v sent %q for ballot %v before that promise was durable; its disk has promised=%v",
			h, messageNames[m.Type], ballot(m.Ballot), ballot(d.promised))
	}
}

func (a *alwaysDurableBeforeSend) acknowledges(sim *Simulation, h *host, m *consensus.Message) {
	if a.shown == nil {
		a.shown = map[*host]shownUpTo{}
	}
	d, s := &h.disk.image, a.shown[h]
	if s.life != h.life || s.ballot != m.Ballot {
		s = shownUpTo{life: h.life, ballot: m.Ballot}
	}
	for k := max(s.slot+1, d.first()); k <= m.Slot; k++ {
		if k <= d.last() && !d.entries[k-d.first()].Ballot.Less(m.Ballot) {
			continue
		}
		if sim.checks.log.slot(k).chosen == nil {
			checkVotes.failf("%v acknowledged slot %d under ballot %v, but that entry is neither chosen nor on its disk", h, k, ballot(m.Ballot))
		}
	}
	s.slot = max(s.slot, m.Slot)
	a.shown[h] = s
}

// leads is called when a term begins. A standalone server leads before its promise is durable,
// so it may reuse a ballot after a crash. So may members that have gone back.
func (a *alwaysDurableBeforeSend) leads(h *host, b consensus.Ballot) {
	if h.standalone() || h.sim.forked {
		return
	}
	if a.leaders == nil {
		a.leaders = map[consensus.Ballot]leading{}
	}
	now := leading{h, h.life}
	before, known := a.leaders[b]
	if known && before != now || b.Node != h.id {
		checkVotes.failf("%v leads under ballot %v, which belongs to another node or an earlier process", h, ballot(b))
	}
	a.leaders[b] = now
}
