package explore

import (
	"fmt"
	"slices"
)

// maxMembers is the size of the largest simulation that can be explored.
const maxMembers = 8

// state is a whole cluster, in the numbers of a model.
type state struct {
	situation
	net  []id // the packets under way
	left budget
}

// situation is the part of a state that must be equal for one state to cover another.
type situation struct {
	members  [maxMembers]id // by ID-1; 0: there is no such member
	checker  id
	scripted uint32 // how many steps of the script have happened
}

// become makes s a copy of from, without the packets net[i:j].
func (s *state) become(from *state, left budget, i, j int) {
	s.situation, s.left = from.situation, left
	s.net = append(append(s.net[:0], from.net[:i]...), from.net[j:]...)
}

// start is a state to begin with.
type start struct {
	state
	commands []string // that lead to it
}

// search visits states breadth first, so the first violation has the shortest path. It leaves
// out a state if it has seen one that covers it: one in the same situation, with at least
// its budget, and with packets that allow at least as much.
type search struct {
	schedules schedules
	limit     int // of states

	seen    map[situation][]sighting
	nets    netStore
	origins []origin // by the number of a state
	queue   []queued // the level that is being found; their numbers are the last ones
	visited int
}

// sighting is a state that no other covers.
type sighting struct {
	left    budget
	summary uint64 // of its packets
	net     uint32
	number  int32
}

// origin is how a state was found.
type origin struct {
	parent int32 // for a start: -1 minus its index
	choice int32 // which of the parent's successors it is
}

type queued struct {
	situation
	left    budget
	net     uint32
	covered bool // by a later state of its level
}

// path leads from a start to a violation.
type path struct {
	start   *start
	choices []int32
}

// run returns the shortest path to a violation, counting the commands of its start, or nil.
// The starts are in the order of their lengths.
func (s *search) run(starts []start) (*path, error) {
	s.seen = map[situation][]sighting{}
	var level []queued
	for depth, started := 0, 0; started < len(starts) || len(s.queue) > 0; depth++ {
		for ; started < len(starts) && len(starts[started].commands) <= depth; started++ {
			s.schedules.arrange(starts[started].net)
			s.add(&starts[started].state, origin{parent: int32(-1 - started)})
		}
		level, s.queue = s.queue, level[:0]
		first := len(s.origins) - len(level)
		for i := range level {
			if violation, found := s.expand(&level[i], int32(first+i)); found {
				return s.pathTo(violation, starts), nil
			}
			if len(s.origins) > s.limit {
				return nil, fmt.Errorf("gave up after %d states: the bounds are too wide, or the members never come to rest", s.limit)
			}
		}
	}
	return nil, nil
}

// expand adds the successors of a state, and returns the first that is a violation.
func (s *search) expand(q *queued, number int32) (violation origin, found bool) {
	if q.covered {
		return violation, false
	}
	s.visited++
	way := origin{parent: number}
	s.schedules.next(&state{q.situation, s.nets.get(q.net), q.left}, func(_ move, to *state) {
		if to.checker != violated {
			s.add(to, way)
		} else if !found {
			violation, found = way, true
		}
		way.choice++
	})
	return violation, found
}

func (s *search) add(to *state, way origin) {
	summary := summarise(to.net)
	others := s.seen[to.situation]
	for i := range others {
		if old := &others[i]; summary&^old.summary == 0 && old.left.atLeast(to.left) && s.schedules.covers(s.nets.get(old.net), to.net) {
			return
		}
	}
	others = slices.DeleteFunc(others, func(old sighting) bool {
		covered := old.summary&^summary == 0 && to.left.atLeast(old.left) && s.schedules.covers(to.net, s.nets.get(old.net))
		// A state of an earlier level is still expanded, since its paths are shorter.
		if i := int(old.number) - (len(s.origins) - len(s.queue)); covered && i >= 0 {
			s.queue[i].covered = true
		}
		return covered
	})
	net := s.nets.put(to.net)
	s.seen[to.situation] = append(others, sighting{to.left, summary, net, int32(len(s.origins))})
	s.origins = append(s.origins, way)
	s.queue = append(s.queue, queued{situation: to.situation, left: to.left, net: net})
}

// summarise sets a bit for each packet. A net covers another only if it has all of its bits, which
// spares most comparisons.
func summarise(net []id) (bits uint64) {
	for _, packet := range net {
		bits |= 1 << (packet % 64)
	}
	return bits
}

func (s *search) pathTo(way origin, starts []start) *path {
	var choices []int32
	for ; way.parent >= 0; way = s.origins[way.parent] {
		choices = append(choices, way.choice)
	}
	slices.Reverse(choices)
	return &path{&starts[-1-way.parent], choices}
}

// netStore keeps lists of packets in large blocks, where they cost neither a slice header nor the
// garbage collector's time.
type netStore struct{ blocks [][]id }

const blockSize = 1 << 16

func (n *netStore) put(net []id) (at uint32) {
	last := len(n.blocks) - 1
	if last < 0 || len(n.blocks[last])+1+len(net) > blockSize {
		n.blocks = append(n.blocks, make([]id, 0, blockSize))
		last++
	}
	at = uint32(last*blockSize + len(n.blocks[last]))
	n.blocks[last] = append(append(n.blocks[last], id(len(net))), net...)
	return at
}

func (n *netStore) get(at uint32) []id {
	rest := n.blocks[at/blockSize][at%blockSize:]
	return rest[1:][:rest[0]]
}
