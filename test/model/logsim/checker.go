package logsim

import (
	"fmt"
	"slices"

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
	promised   []consensus.Ballot           // by ID-1: the highest ballot that was sent in a vote
	Slots      []SlotHistory                // by Slot
	Terms      map[consensus.Ballot]process // who has led under each ballot
	digests    map[consensus.Slot]uint64
	Answered   map[consensus.Slot]bool // its leader has delivered it, under its own ballot

	machines  []machineState         // by ID-1
	Proposals []consensus.MemberList // every list that a leader has put into its log
	Lists     []consensus.MemberList // those that are chosen and effective
	Done      consensus.Slot         // of the last list that a member has taken to be done
}

// SlotHistory is what is known of one slot.
type SlotHistory struct {
	accepted []acceptedAt // by ballot, so that the order of the votes leaves no trace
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

func isLeaderStart(e *consensus.Entry) bool {
	return e.Kind == consensus.KindLeaderStart || e.Kind == consensus.KindLeaderStartWithList
}

func (g *Checker) Init(members int) {
	g.quorum = members/2 + 1
	g.promised = make([]consensus.Ballot, members)
	g.machines = make([]machineState, members)
	g.Terms = map[consensus.Ballot]process{}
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

// check compares what a process begins with to what earlier ones promised.
func (e started) check(g *Checker) {
	for len(g.machines) < int(e.member) {
		g.machines, g.promised = append(g.machines, machineState{}), append(g.promised, consensus.Ballot{})
	}
	if g.machines[e.member-1].store != e.store {
		g.machines[e.member-1] = machineState{store: e.store}
	}
	if e.promised.Less(g.promised[e.member-1]) {
		panic(fmt.Sprintf("member %d recovers promise %v after a vote at %v", e.member, e.promised, g.promised[e.member-1]))
	}
}

// check notes when the values that a leader makes are stamped.
func (w written) check(g *Checker) {
	e := &w.entry
	s := g.Slot(e.Slot)
	if _, known := s.Stamped[e.Origin]; known {
		return
	}
	if e.Ballot != e.Origin || e.Origin.Node != w.node {
		panic(fmt.Sprintf("slot %d: member %d has a value of %v that its leader never made", e.Slot, w.node, e.Origin))
	}
	s.made[e.Origin] = *e
	s.Stamped[e.Origin] = w.at
}

func (e accepted) check(g *Checker) {
	m := &g.machines[e.member-1]
	m.last = max(m.last, e.entry.Slot)
	g.Vote(e.member, &e.entry)
}

// Vote notes what is accepted, once it is on the disk.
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
	at := slices.IndexFunc(s.accepted, func(other acceptedAt) bool { return a.ballot.Less(other.ballot) })
	if at < 0 {
		at = len(s.accepted)
	}
	s.accepted = slices.Insert(s.accepted, at, a)
	if g.quorum == 1 && !g.byDelivery {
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
		if isLeaderStart(e) && mark.Less(e.Origin) {
			mark = e.Origin
			entries = append(entries, e)
		} else if !isLeaderStart(e) && e.Origin == mark {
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

// check requires that what a vote promises is durable.
func (e voted) check(g *Checker) {
	if e.durable.Less(e.ballot) {
		panic(fmt.Sprintf("member %d votes at %v with promise %v on its disk", e.member, e.ballot, e.durable))
	}
	if g.promised[e.member-1].Less(e.ballot) {
		g.promised[e.member-1] = e.ballot
	}
}

func (e vouched) check(g *Checker) {
	if g.Slot(e.slot).chosen == nil {
		panic(fmt.Sprintf("member %d acknowledges slot %d at %v, which is neither chosen nor on its disk", e.member, e.slot, e.ballot))
	}
}

func (e proposed) check(g *Checker) { g.Proposed(e.ballot, &e.entry) }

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

// check requires that a ballot has one leader, in one process.
func (e led) check(g *Checker) {
	if e.ballot.Node != e.node {
		panic(fmt.Sprintf("member %d leads under %v, which is not its own ballot", e.by.member, e.ballot))
	}
	if have, known := g.Terms[e.ballot]; known && have != e.by {
		panic(fmt.Sprintf("member %d leads under %v, as an earlier process of member %d did", e.by.member, e.ballot, have.member))
	}
	g.Terms[e.ballot] = e.by
}

// check requires that the entry is chosen, and takes effect only if it should.
func (d delivered) check(g *Checker) {
	ch := &d.chosen
	c := g.Slot(ch.Slot).chosen
	if c == nil && g.byDelivery {
		value := g.Slot(ch.Slot).made[ch.Origin]
		value.Ballot = d.promised // chosen there, or below
		g.choose(g.Slot(ch.Slot), &value)
		c = g.Slot(ch.Slot).chosen
		g.noteList(c)
		g.checkQuorum(c)
	}
	if c == nil || !isDeliveryOf(ch, c) {
		panic(fmt.Sprintf("member %d delivers %+v, chosen is %+v", d.member, *ch, c))
	}
	if d.leads && d.promised == ch.Origin {
		g.Answered[ch.Slot] = true
	}
	var mark consensus.Ballot
	for s := consensus.Slot(1); s < ch.Slot; s++ {
		if e := g.Slots[s].chosen; isLeaderStart(e) && mark.Less(e.Origin) {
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

func isDeliveryOf(ch *consensus.Chosen, e *consensus.Entry) bool {
	kind, payload := e.Plain()
	return e.Origin == ch.Origin && kind == ch.Kind && string(payload) == string(ch.Payload)
}

// check requires that equal logs give equal state.
func (e reached) check(g *Checker) {
	if have, known := g.digests[e.slot]; known && have != e.hash {
		panic(fmt.Sprintf("member %d has another state at slot %d than others", e.member, e.slot))
	}
	g.digests[e.slot] = e.hash
	g.checkInForce(e)
}
