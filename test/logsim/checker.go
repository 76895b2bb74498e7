package logsim

import (
	"fmt"

	"ticketing/consensus"
)

// Checker observes a simulation and panics at the first violation. It decides
// what is chosen from the contents of the disks.
type Checker struct {
	quorum int
	// byDelivery: a value is taken to be chosen when it is first delivered.
	// Where stores are replaced, the disks do not tell whose vote counted.
	byDelivery bool
	commands   int
	promised   []consensus.Ballot           // by NodeID-1: the highest ballot that was sent in a vote
	Slots      []SlotHistory                // by Slot
	leaders    map[consensus.Ballot]*Member // who has led under each ballot
	Terms      map[consensus.Ballot]*consensus.Core
	digests    map[consensus.Slot]uint64
	Answered   map[consensus.Slot]bool // its leader has delivered it, under its own ballot
}

// SlotHistory is what is known of one slot.
type SlotHistory struct {
	accepted []acceptedAt
	SentAt   map[consensus.Ballot]valueID
	chosen   *consensus.Entry
	made     map[consensus.Ballot]consensus.Entry // by origin
	Stamped  map[consensus.Ballot]float64         // by origin: the true time of its stamp
}

type acceptedAt struct {
	ballot consensus.Ballot
	value  consensus.Entry
	by     Set
}

// valueID tells values of one slot apart.
type valueID struct {
	origin  consensus.Ballot
	stamp   consensus.LogTime
	kind    consensus.Kind
	payload string
}

func idOf(e *consensus.Entry) valueID { return valueID{e.Origin, e.Stamp, e.Kind, string(e.Payload)} }

func (g *Checker) Init(members int) {
	g.quorum = members/2 + 1
	g.promised = make([]consensus.Ballot, members)
	g.leaders = map[consensus.Ballot]*Member{}
	g.Terms = map[consensus.Ballot]*consensus.Core{}
	g.digests = map[consensus.Slot]uint64{}
	g.Answered = map[consensus.Slot]bool{}
}

func (g *Checker) Slot(s consensus.Slot) *SlotHistory {
	for len(g.Slots) <= int(s) {
		g.Slots = append(g.Slots, SlotHistory{SentAt: map[consensus.Ballot]valueID{}, made: map[consensus.Ballot]consensus.Entry{}, Stamped: map[consensus.Ballot]float64{}})
	}
	return &g.Slots[s]
}

func (g *Checker) command() []byte {
	g.commands++
	return fmt.Appendf(nil, "command %d", g.commands)
}

// started checks what a process begins with against what earlier ones promised.
func (g *Checker) started(m *Member, rec *consensus.Recovered) {
	if rec.Promised.Less(g.promised[m.ID-1]) {
		panic(fmt.Sprintf("member %d recovers promise %v after a vote at %v", m.ID, rec.Promised, g.promised[m.ID-1]))
	}
}

// written notes when the values that a leader makes are stamped.
func (g *Checker) written(m *Member, writes []consensus.Write) {
	for _, w := range writes {
		for i := range w.Entries {
			e := &w.Entries[i]
			s := g.Slot(e.Slot)
			if _, known := s.Stamped[e.Origin]; known {
				continue
			}
			if e.Ballot != e.Origin || e.Origin.Node != m.ID {
				panic(fmt.Sprintf("slot %d: member %d has a value of %v that its leader never made", e.Slot, m.ID, e.Origin))
			}
			s.made[e.Origin] = *e
			s.Stamped[e.Origin] = m.Sim.Now
		}
	}
}

// durable notes what is accepted, once it is on the disk.
func (g *Checker) durable(m *Member, w *consensus.Write) {
	for i := range w.Entries {
		g.Vote(m.ID, &w.Entries[i])
	}
}

func (g *Checker) Vote(by consensus.NodeID, e *consensus.Entry) {
	s := g.Slot(e.Slot)
	for i := range s.accepted {
		a := &s.accepted[i]
		if a.ballot != e.Ballot {
			continue
		}
		if idOf(&a.value) != idOf(e) {
			panic(fmt.Sprintf("slot %d has two values at %v: %+v and %+v", e.Slot, e.Ballot, a.value, *e))
		}
		a.by.Add(by)
		if a.by.Count() >= g.quorum && !g.byDelivery {
			g.choose(s, e)
		}
		return
	}
	if c := s.chosen; c != nil && c.Ballot.Less(e.Ballot) && idOf(c) != idOf(e) {
		panic(fmt.Sprintf("slot %d: chosen %+v, and member %d accepts %+v", e.Slot, *c, by, *e))
	}
	a := acceptedAt{ballot: e.Ballot, value: *e}
	a.by.Add(by)
	s.accepted = append(s.accepted, a)
	if g.quorum == 1 {
		g.choose(s, e)
	}
}

func (g *Checker) choose(s *SlotHistory, e *consensus.Entry) {
	if s.chosen == nil {
		value := *e
		s.chosen = &value
	}
	if idOf(s.chosen) != idOf(e) {
		panic(fmt.Sprintf("slot %d: chosen %+v and %+v", e.Slot, *s.chosen, *e))
	}
}

// Effective returns the chosen entries that count, in the order of slots, as
// far as every slot before them is chosen. The leader ballot is the highest LeaderStart
// so far: that is the whole rule, stated independently of the core.
func (g *Checker) Effective() (entries []*consensus.Entry, chosen int) {
	var mark consensus.Ballot
	for s := 1; s < len(g.Slots) && g.Slots[s].chosen != nil; s++ {
		e := g.Slots[s].chosen
		if e.Kind == consensus.KindLeaderStart && mark.Less(e.Origin) {
			mark = e.Origin
			entries = append(entries, e)
		} else if e.Kind != consensus.KindLeaderStart && e.Origin == mark {
			entries = append(entries, e)
		}
		chosen = s
	}
	return entries, chosen
}

// CheckLogTime checks that log time never runs faster than true time by more
// than the drift, from any entry that may have been answered to any that counts
// after it.
func (g *Checker) CheckLogTime() {
	entries, _ := g.Effective()
	at := func(e *consensus.Entry) float64 { return g.Slots[e.Slot].Stamped[e.Origin] }
	for i, before := range entries {
		if !g.Answered[before.Slot] {
			continue
		}
		for _, e := range entries[i+1:] {
			limit := float64(before.Stamp) + 1 + max(0, at(e)-at(before))*(1+Drift)
			if float64(e.Stamp) > limit {
				panic(fmt.Sprintf("log time runs ahead: slot %d is stamped %d at %.0f, and slot %d was %d at %.0f",
					e.Slot, e.Stamp, at(e), before.Slot, before.Stamp, at(before)))
			}
		}
	}
}

// leaves checks a message as it leaves its sender.
func (g *Checker) leaves(m *Member, s *consensus.Send) {
	msg := &s.Message
	disk := &m.Disk.State
	switch msg.Type {
	case consensus.MsgPrepare, consensus.MsgPromise:
		g.checkPromise(m, msg.Ballot)
	case consensus.MsgAccepted, consensus.MsgHeartbeatResponse:
		g.checkPromise(m, msg.Ballot)
		for k := disk.First(); k <= msg.Slot; k++ {
			if k <= disk.last() && !disk.Entries[k-disk.First()].Ballot.Less(msg.Ballot) {
				continue
			}
			if g.Slot(k).chosen == nil {
				panic(fmt.Sprintf("member %d acknowledges slot %d at %v, which is neither chosen nor on its disk", m.ID, k, msg.Ballot))
			}
		}
	case consensus.MsgAccept:
		for i := range msg.Entries {
			g.Proposed(msg.Ballot, &msg.Entries[i])
		}
	}
}

// checkPromise checks that what a vote promises is durable.
func (g *Checker) checkPromise(m *Member, b consensus.Ballot) {
	if m.Disk.State.Promised.Less(b) {
		panic(fmt.Sprintf("member %d votes at %v with promise %v on its disk", m.ID, b, m.Disk.State.Promised))
	}
	if g.promised[m.ID-1].Less(b) {
		g.promised[m.ID-1] = b
	}
}

// Proposed checks that a ballot has one value for a slot, and the chosen one if
// there is one.
func (g *Checker) Proposed(b consensus.Ballot, e *consensus.Entry) {
	s := g.Slot(e.Slot)
	id, known := s.SentAt[b]
	if known && id != idOf(e) || e.Ballot != b {
		panic(fmt.Sprintf("slot %d is proposed at %v as %+v, and was as %+v", e.Slot, b, *e, id))
	}
	if !known && !g.byDelivery && !g.backed(s, b, idOf(e)) {
		panic(fmt.Sprintf("slot %d is proposed at %v as %+v with no majority behind it", e.Slot, b, *e))
	}
	s.SentAt[b] = idOf(e)
	if c := s.chosen; c != nil && !b.Less(c.Ballot) && idOf(c) != idOf(e) {
		panic(fmt.Sprintf("slot %d: chosen %+v, and %v proposes %+v", e.Slot, *c, b, *e))
	}
}

// backed is P2c: there is a majority of which either none has accepted anything
// below b, or the accepted value of the highest ballot below b is this one.
func (g *Checker) backed(s *SlotHistory, b consensus.Ballot, value valueID) bool {
	for set := range Set(1 << (len(g.promised) + 1)) {
		if set.Has(0) || set.Count() != g.quorum {
			continue
		}
		var highest *acceptedAt
		for i := range s.accepted {
			a := &s.accepted[i]
			if a.by&set != 0 && a.ballot.Less(b) && (highest == nil || highest.ballot.Less(a.ballot)) {
				highest = a
			}
		}
		if highest == nil || idOf(&highest.value) == value {
			return true
		}
	}
	return false
}

// led checks that a ballot has one leader, in one process.
func (g *Checker) led(m *Member) {
	if !m.Core.Probe().Leads() {
		return
	}
	b := m.Core.State().Ballot
	if have := g.Terms[b]; have != nil && have != m.Core || b.Node != m.ID {
		panic(fmt.Sprintf("member %d leads under %v, as member %d did", m.ID, b, g.leaders[b].ID))
	}
	g.leaders[b], g.Terms[b] = m, m.Core
}

// delivered checks an entry that reaches a state machine.
func (g *Checker) delivered(m *Member, ch *consensus.Chosen) {
	c := g.Slot(ch.Slot).chosen
	if c == nil && g.byDelivery {
		value := g.Slot(ch.Slot).made[ch.Origin]
		value.Ballot = m.Core.State().Ballot // chosen there, or below
		g.choose(g.Slot(ch.Slot), &value)
		c = g.Slot(ch.Slot).chosen
	}
	if c == nil || c.Origin != ch.Origin || c.Kind != consensus.KindReplace &&
		(c.Kind != ch.Kind || string(c.Payload) != string(ch.Payload)) {
		panic(fmt.Sprintf("member %d delivers %+v, chosen is %+v", m.ID, *ch, c))
	}
	if m.Core.Probe().Leads() && m.Core.State().Ballot == ch.Origin {
		g.Answered[ch.Slot] = true
	}
	var mark consensus.Ballot
	for s := consensus.Slot(1); s < ch.Slot; s++ {
		if e := g.Slots[s].chosen; e.Kind == consensus.KindLeaderStart && mark.Less(e.Origin) {
			mark = e.Origin
		}
	}
	want := ch.Origin == mark
	if ch.Kind == consensus.KindLeaderStart {
		want = mark.Less(ch.Origin)
	}
	if ch.Effective != want {
		panic(fmt.Sprintf("slot %d of %v is effective: %v, and the mark is %v", ch.Slot, ch.Origin, ch.Effective, mark))
	}
}

// digest checks that equal logs give equal state.
func (g *Checker) digest(m *Member) {
	if m.Machine.Slot == 0 {
		return
	}
	if have, known := g.digests[m.Machine.Slot]; known && have != m.Machine.Hash {
		panic(fmt.Sprintf("member %d has another state at slot %d than others", m.ID, m.Machine.Slot))
	}
	g.digests[m.Machine.Slot] = m.Machine.Hash
}
