package sim

import (
	"bytes"
	"math/bits"

	"ticketing/consensus"
)

// alwaysAgreement: at most one value is ever chosen for a slot, and only chosen
// values are applied. What is chosen is judged by what is on the disks: a value
// is, once a majority of the voters' stores has held it under one ballot, each at some time.
// The voters are those of the list that the chosen log puts in force for the slot. An entry
// that brings a list needs a majority of that list too.
type alwaysAgreement struct {
	slots []slotVotes // by slot-1
}

// slotVotes is who has ever durably accepted what in a slot.
type slotVotes struct {
	votes  []vote
	chosen *consensus.Entry // under the lowest ballot that has chosen it
}

type vote struct {
	entry consensus.Entry
	// Before the first list, a number counts with any store that has voted under it.
	numbers, stores uint64 // a bit for each
}

func (a *alwaysAgreement) slot(s consensus.Slot) *slotVotes {
	for len(a.slots) < int(s) {
		a.slots = append(a.slots, slotVotes{})
	}
	return &a.slots[s-1]
}

// counts returns the store that counts towards a majority before the first list: never a copy, and the lost one
// until its replacement votes.
func (h *host) counts() *image {
	switch {
	case h.gone != nil:
		return h.gone
	case h.realDisk != nil:
		return &h.realDisk.image
	}
	return &h.disk.image
}

// becameVoter: h votes from now on: what it has accepted above its floor counts.
func (a *alwaysAgreement) becameVoter(sim *Simulation, h *host, floor consensus.Ballot) {
	for i := range h.disk.image.entries {
		if e := &h.disk.image.entries[i]; floor.Less(e.Ballot) {
			a.accepted(sim, h, e)
		}
	}
}

// accepted: h has durably accepted e.
func (a *alwaysAgreement) accepted(sim *Simulation, h *host, e *consensus.Entry) {
	v := a.slot(e.Slot).vote(e)
	v.stores |= 1 << storeNumber(h.store)
	if h.voter && h.first.Slot == 0 {
		v.numbers |= 1 << h.id
	}
	lists := &sim.checks.lists
	if e.Slot <= lists.through {
		a.count(sim, v)
		return
	}
	// Who counts for a slot is known only once all before it are chosen.
	for next := e.Slot; next == lists.through+1; next++ {
		s := a.slot(next)
		for i := range s.votes {
			a.count(sim, &s.votes[i])
		}
		if s.chosen != nil {
			lists.extend(sim, s.chosen)
		}
	}
}

// count chooses the value of v if it has its majorities.
func (a *alwaysAgreement) count(sim *Simulation, v *vote) {
	voted := func(m consensus.Member) bool { return v.stores>>storeNumber(m.Store)&1 == 1 }
	switch inForce := sim.checks.lists.before(v.entry.Slot); {
	case inForce.Slot == 0:
		if bits.OnesCount64(v.numbers) <= len(sim.founders)/2 {
			return
		}
	case v.entry.Ballot.Less(a.slot(inForce.Slot).chosen.Ballot):
		return // that leader may have had another list in its log, and these votes were not cast under this one
	case !majority(inForce, voted):
		return
	}
	if l, ok := sim.checks.lists.brought(&v.entry); !ok || majority(l, voted) {
		a.slot(v.entry.Slot).choose(&v.entry)
	}
}

func (s *slotVotes) vote(e *consensus.Entry) *vote {
	for i := range s.votes {
		v := &s.votes[i]
		if v.entry.Ballot == e.Ballot {
			if !sameValue(&v.entry, e) {
				checkAgreement.failf("slot %d has two values under ballot %v: %s and %s", e.Slot, ballot(e.Ballot), describeValue(&v.entry), describeValue(e))
			}
			return v
		}
	}
	s.votes = append(s.votes, vote{entry: *e})
	return &s.votes[len(s.votes)-1]
}

func (s *slotVotes) choose(e *consensus.Entry) {
	if s.chosen == nil {
		c := *e
		s.chosen = &c
	}
	if !sameValue(s.chosen, e) {
		checkAgreement.failf("two values were chosen for slot %d: %s and %s", e.Slot, describeValue(s.chosen), describeValue(e))
	}
	if e.Ballot.Less(s.chosen.Ballot) {
		s.chosen.Ballot = e.Ballot
	}
}

// proposes checks that a later ballot proposes only the chosen value. A receiver's own
// assertion would otherwise fail before any check. Paxos promises this only as long as
// no acceptor has lost its store.
func (a *alwaysAgreement) proposes(h *host, m *consensus.Message) {
	if m.Type != consensus.MsgAccept || h.sim.checks.stats.Wiped > 0 {
		return
	}
	for i := range m.Entries {
		e := &m.Entries[i]
		if c := a.slot(e.Slot).chosen; c != nil && c.Ballot.Less(m.Ballot) && !sameValue(c, e) {
			checkAgreement.failf("%v proposed %s for slot %d under ballot %v, but %s was already chosen",
				h, describeValue(e), e.Slot, ballot(m.Ballot), describeValue(c))
		}
	}
}

// applied: the process of h has applied e. It returns the value as it was
// chosen.
func (a *alwaysAgreement) applied(h *host, e *consensus.Chosen) *consensus.Entry {
	c := a.slot(e.Slot).chosen
	if c == nil {
		checkAgreement.failf("%v applied slot %d before a majority of every list that counts had it on disk", h, e.Slot)
	}
	p := plain(c)
	kind, payload := p.Kind, p.Payload
	if kind == consensus.KindReplace { // nothing to the table
		kind, payload = consensus.KindCommands, nil
	}
	if c.Origin != e.Origin || kind != e.Kind || !bytes.Equal(payload, e.Payload) {
		checkAgreement.failf("%v applied [%s, from ballot %v] in slot %d, but %s was chosen",
			h, describePayload(e.Kind, e.Payload), ballot(e.Origin), e.Slot, describeValue(c))
	}
	return p
}

// answering checks that a slot from which h answers is on a majority of the disks right now,
// in the log or in a snapshot.
func (a *alwaysAgreement) answering(sim *Simulation, h *host, slot consensus.Slot) {
	chosen := a.slot(slot).chosen
	has := func(d *image) bool {
		return d != nil && (slot < d.first() || slot <= d.last() && sameValue(chosen, &d.entries[slot-d.first()]))
	}
	on, voters := 0, len(sim.founders)
	if l := sim.checks.lists.before(slot); l.Slot != 0 {
		on, voters = countVoters(l, func(m consensus.Member) bool { return has(sim.imageOf(m.Store)) }), l.Voters()
	} else {
		for _, founder := range sim.founders {
			if has(founder.counts()) {
				on++
			}
		}
	}
	if on <= voters/2 {
		checkAgreement.failf("%v answered from slot %d, which only %d of %d disks have", h, slot, on, voters)
	}
}

func sameValue(a, b *consensus.Entry) bool {
	return a.Origin == b.Origin && a.Stamp == b.Stamp && a.Kind == b.Kind && bytes.Equal(a.Payload, b.Payload)
}
