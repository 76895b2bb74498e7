package explore

import (
	"cmp"
	"slices"
)

// schedules says which orders of events an exploration tries.
type schedules interface {
	// next calls visit for each state that can follow s. That state is valid during the call.
	next(s *state, visit func(move, *state))
	// arrange brings the packets under way into the order in which states keep them.
	arrange(net []id)
	// covers reports whether all that can happen with net b can happen with net a.
	covers(a, b []id) bool
}

// move is the way from one state to the next.
type move struct {
	kind   moveKind
	member uint8 // of a step: its index in state.members
	index  int   // of the step among the member's, or of the packet in state.net
}

type moveKind uint8

const (
	takeStep moveKind = iota
	deliver
	repeat // deliver, and keep a copy under way
	drop
	postpone // behind all that is under way
)

// everyOrder is all schedules within the budget, over links that keep their order but may lose
// messages. A message is lost when a later one of its link arrives, so loss is no move of its own.
// All hellos are lost, since they would multiply the states beyond reach.
type everyOrder struct {
	*model
	noSnapshots bool // for the same reason
	// noLateRefusals loses the refusals of a ballot once no campaign is left. All that they can
	// cause is another campaign, and they more than double the states.
	noLateRefusals bool
	to             state
}

func (o *everyOrder) next(s *state, visit func(move, *state)) {
	for i, member := range s.members {
		for j, step := range o.members.values[member].steps {
			if left := s.left; left.pay(step.cost) && !(o.noSnapshots && step.pattern == "chunk N") {
				t := o.take(member, j)
				if !t.campaigns || step.cost.isCampaign() || left.pay(campaigns) {
					o.to.become(s, left, 0, 0)
					o.finish(s, move{takeStep, uint8(i), j}, uint8(i), t, visit)
				}
			}
		}
	}
	first := 0 // of the link
	for i, packet := range s.net {
		if o.link(packet) != o.link(s.net[first]) {
			first = i
		}
		to := o.receiver(packet)
		t := o.deliver(s.members[to], packet)
		if left := s.left; !t.campaigns || left.pay(campaigns) {
			o.to.become(s, left, first, i+1)
			o.finish(s, move{kind: deliver, index: i}, to, t, visit)
		}
	}
}

func (o *everyOrder) finish(from *state, m move, member uint8, t *transition, visit func(move, *state)) {
	o.apply(&o.to, member, t)
	if len(t.sends) > 0 || o.to.left != from.left {
		spent := o.noLateRefusals && o.to.left[campaigns] == 0
		o.to.net = slices.DeleteFunc(o.to.net, func(packet id) bool {
			p := &o.packets.values[packet]
			return p.hello || spent && p.refusal
		})
	}
	if len(t.sends) > 0 {
		o.arrange(o.to.net)
	}
	if o.to.situation == from.situation && o.covers(from.net, o.to.net) {
		return // the move has only used something up
	}
	visit(m, &o.to)
}

// arrange sorts by link, since the order between links means nothing.
func (o *everyOrder) arrange(net []id) {
	slices.SortStableFunc(net, func(a, b id) int { return cmp.Compare(o.link(a), o.link(b)) })
}

// covers reports whether losing messages turns a into b.
func (o *everyOrder) covers(a, b []id) bool {
	for len(b) > 0 && len(a) >= len(b) {
		if a[0] == b[0] {
			b = b[1:]
		}
		a = a[1:]
	}
	return len(b) == 0
}

// nearlyInOrder is all schedules that depart only so often from the orderly one. In that one,
// disks finish their work at once, and then the oldest message arrives. When all has come to rest,
// the next step of the script happens.
type nearlyInOrder struct {
	*model
	script []string // commands, or patterns with N for any member
	to     state
}

func (o *nearlyInOrder) next(s *state, visit func(move, *state)) {
	departed := s.left
	mayDepart := departed.pay(departures)
	busy := slices.IndexFunc(s.members[:], func(member id) bool {
		steps := o.members.values[member].steps
		return len(steps) > 0 && steps[0].cost == free
	})
	idle := busy < 0
	for i, member := range s.members {
		for j, step := range o.members.values[member].steps {
			scripted := o.isScripted(s, &step)
			left := departed
			if i == busy && j == 0 || scripted && idle && len(s.net) == 0 {
				left = s.left
			} else if !mayDepart {
				continue
			}
			o.to.become(s, left, 0, 0)
			if scripted {
				o.to.scripted++
			}
			o.apply(&o.to, uint8(i), o.take(member, j))
			visit(move{takeStep, uint8(i), j}, &o.to)
		}
	}
	for i := range s.net {
		if idle && i == 0 {
			o.move(s, move{kind: deliver}, s.left, visit)
		} else if mayDepart {
			o.move(s, move{kind: deliver, index: i}, departed, visit)
		}
	}
	if idle && len(s.net) > 0 && mayDepart {
		for _, kind := range []moveKind{repeat, drop, postpone} {
			o.move(s, move{kind: kind}, departed, visit)
		}
	}
}

func (o *nearlyInOrder) isScripted(s *state, step *step) bool {
	rest := o.script[s.scripted:]
	return len(rest) > 0 && (rest[0] == step.pattern || rest[0] == step.command)
}

// move does something to a packet.
func (o *nearlyInOrder) move(s *state, m move, left budget, visit func(move, *state)) {
	packet := s.net[m.index]
	o.to.become(s, left, m.index, m.index+1)
	if m.kind == repeat || m.kind == postpone {
		o.to.net = append(o.to.net, packet)
	}
	if m.kind == repeat || m.kind == deliver {
		to := o.receiver(packet)
		o.apply(&o.to, to, o.deliver(s.members[to], packet))
	}
	visit(m, &o.to)
}

func (*nearlyInOrder) arrange([]id) {}

func (*nearlyInOrder) covers(a, b []id) bool { return slices.Equal(a, b) }

// apply lets a member of s make a transition.
func (m *model) apply(s *state, member uint8, t *transition) {
	s.members[member] = t.to
	s.checker = m.check(s.checker, t)
	s.net = append(s.net, t.sends...)
}

// receiver returns an index in state.members.
func (m *model) receiver(packet id) uint8 { return uint8(m.link(packet)&0xff - 1) }

func (m *model) link(packet id) int {
	return m.packets.values[packet].link
}
