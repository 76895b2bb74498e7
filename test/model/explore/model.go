package explore

import (
	"fmt"
	"slices"

	"ticketing/consensus"
	"ticketing/test/model/logsim"
)

// id numbers the values of one kind, from 0.
type id = uint32

// numbered gives equal values the same number.
type numbered[T any] struct {
	ids    map[digest]id
	values []T
}

func (n *numbered[T]) number(d digest, value func() T) id {
	i, known := n.ids[d]
	if !known {
		if n.ids == nil {
			n.ids = map[digest]id{}
		}
		i = id(len(n.values))
		n.ids[d] = i
		n.values = append(n.values, value())
	}
	return i
}

// model holds the states of members and of the checker, and the transitions tried so far.
type model struct {
	*mirror
	lists    []string       // that the members may be changed to
	loaded   []*memberState // those that may be unloaded, the oldest first
	members  numbered[*memberState]
	checkers numbered[*logsim.Checker]
	packets  numbered[packet]
	reports  numbered[[]logsim.Event] // the events of one transition

	deliveries  map[[2]id]*transition // by member state and packet
	afterReport map[[2]id]id          // by checker state and report
}

// memberState is a member with its core, its disk and its state machine.
type memberState struct {
	alone *logsim.Simulation // nil while it is not loaded
	// It is what act makes of parent. A start has neither.
	parent *memberState
	act    func(*logsim.Simulation)

	node  consensus.NodeID
	steps []step
	after []*transition // by step; nil until it is tried
}

// packet is a message or a hello.
type packet struct {
	*logsim.Packet
	hello   bool
	refusal bool // of a ballot, because of a higher promise
	link    int  // the sender's number times 256, plus the receiver's
}

// transition is what a member does with one input.
type transition struct {
	to        id
	sends     []id
	report    id
	campaigns bool // it has taken a new ballot, other than for a change that is paid for
	panics    bool
}

// violated takes the place of a checker state after a violation.
const violated = ^id(0)

// newModel returns an empty model, whose digests make these exceptions.
func newModel(exceptions ...treatments) *model {
	m := &model{deliveries: map[[2]id]*transition{}, afterReport: map[[2]id]id{}}
	m.mirror = newMirror(exceptions...)
	m.members.values = []*memberState{{}} // number 0 is no member, and has no steps
	return m
}

// member numbers the state of an isolated member. The model keeps alone.
func (m *model) member(alone *logsim.Simulation, s *memberState) id {
	return m.members.number(m.digest(alone), func() *memberState {
		s.steps = stepsOf(alone.Members[s.node-1], m.lists)
		s.after = make([]*transition, len(s.steps))
		m.keep(s, alone)
		return s
	})
}

// maxLoaded limits the memory for member states, which take tens of kilobytes each.
const maxLoaded = 10_000

// keep loads s, and unloads another state if there are too many.
func (m *model) keep(s *memberState, alone *logsim.Simulation) {
	if s.alone = alone; s.parent == nil {
		return
	}
	if m.loaded = append(m.loaded, s); len(m.loaded) > maxLoaded {
		m.loaded[0].alone, m.loaded = nil, m.loaded[1:]
	}
}

// copyOf returns a copy of the member in a state.
func (m *model) copyOf(s *memberState) *logsim.Simulation {
	if s.alone == nil {
		m.keep(s, m.rebuild(s))
	}
	return clone(m.mirror, s.alone)
}

// rebuild repeats the inputs that led to s, from the nearest state that is loaded.
func (m *model) rebuild(s *memberState) *logsim.Simulation {
	if s.alone != nil {
		return clone(m.mirror, s.alone)
	}
	alone := m.rebuild(s.parent)
	s.act(alone)
	alone.Net, alone.Events = nil, nil
	return alone
}

// checker numbers the state of a checker. The model keeps g.
func (m *model) checker(g *logsim.Checker) id {
	return m.checkers.number(m.digest(g), func() *logsim.Checker { return g })
}

func (m *model) packet(p *logsim.Packet) id {
	return m.packets.number(m.digest(p), func() packet {
		return packet{clone(m.mirror, p), p.Hello != nil, p.M.Type == consensus.MsgNack && p.M.Slot == 0, int(p.From)<<8 | int(p.To)}
	})
}

// take returns the transition of a member state by one of its steps.
func (m *model) take(state id, step int) *transition {
	s := m.members.values[state]
	if s.after[step] == nil {
		s.after[step] = m.try(s, func(alone *logsim.Simulation) {
			if err := logsim.NewScenario(alone).Run(s.steps[step].command); err != nil {
				panic(err)
			}
		})
	}
	return s.after[step]
}

// deliver returns the transition of a member state by a packet.
func (m *model) deliver(state, packet id) *transition {
	t := m.deliveries[[2]id{state, packet}]
	if t == nil {
		t = m.try(m.members.values[state], func(alone *logsim.Simulation) { alone.Deliver(*m.packets.values[packet].Packet) })
		m.deliveries[[2]id{state, packet}] = t
	}
	return t
}

// try runs act on a copy of the member.
func (m *model) try(s *memberState, act func(*logsim.Simulation)) *transition {
	alone := m.copyOf(s)
	before := s.alone.Members[s.node-1]
	if panics(func() { act(alone) }) {
		return &transition{panics: true}
	}
	t := &transition{campaigns: tookBallot(before, alone.Members[s.node-1])}
	for i := range alone.Net {
		// The digest does not see how many equal messages are held, so neither may the result.
		if p := m.packet(&alone.Net[i]); !slices.Contains(t.sends, p) {
			t.sends = append(t.sends, p)
		}
	}
	t.report = m.reports.number(m.digest(&alone.Events), func() []logsim.Event { return alone.Events })
	alone.Net, alone.Events = nil, nil
	t.to = m.member(alone, &memberState{parent: s, act: act, node: s.node})
	return t
}

func tookBallot(before, after *logsim.Member) bool {
	if before.Core == nil || before.Core.ChangeState().Phase == consensus.ChangeChecking {
		return false
	}
	b := after.Core.State().Ballot
	return b.Node == after.Node && before.Core.State().Ballot.Less(b)
}

// check returns the state of the checker after a transition, or violated.
func (m *model) check(checker id, t *transition) id {
	if t.panics {
		return violated
	}
	next, known := m.afterReport[[2]id{checker, t.report}]
	if !known {
		g := clone(m.mirror, m.checkers.values[checker])
		next = violated
		if !panics(func() {
			for _, e := range m.reports.values[t.report] {
				g.Check(e)
			}
		}) {
			next = m.checker(g)
		}
		m.afterReport[[2]id{checker, t.report}] = next
	}
	return next
}

// panics reports whether act panics, which is how a core, a disk or the checker objects. The
// message comes out when the path is run again as a scenario.
func panics(act func()) (did bool) {
	defer func() { did = recover() != nil }()
	act()
	return false
}

// stateOf numbers the parts of a simulation, which it leaves as it is.
func (m *model) stateOf(sim *logsim.Simulation, left budget) state {
	if len(sim.Members) > maxMembers {
		panic(fmt.Sprintf("BUG: %d members, and a state has room for %d", len(sim.Members), maxMembers))
	}
	s := state{left: left}
	s.checker = m.checker(clone(m.mirror, &sim.Checker))
	for i, member := range sim.Members {
		s.members[i] = m.member(clone(m.mirror, sim.Isolated(member.ID)), &memberState{node: member.ID})
	}
	for i := range sim.Net {
		s.net = append(s.net, m.packet(&sim.Net[i]))
	}
	return s
}
