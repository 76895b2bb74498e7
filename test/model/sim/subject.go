package sim

import (
	"slices"

	"ticketing/consensus"
)

// Subject is what a trace line or a failure is about.
type Subject struct {
	Keys     []string
	Requests []int // numbered from 1, in the order sent
	hosts    []*host
	slots    []slotRange
}

// add collects the subject from the arguments of a message, so that whatever a
// message mentions can be filtered by.
func (s *Subject) add(args ...any) {
	for _, arg := range args {
		switch a := arg.(type) {
		case *op:
			if a != nil {
				s.Requests, s.Keys = union(s.Requests, a.number), union(s.Keys, a.Keys()...)
			}
		case keyList:
			s.Keys = union(s.Keys, a...)
		case *host:
			s.hosts = union(s.hosts, a)
		case consensus.Slot:
			s.slots = union(s.slots, slotRange{a, a})
		case slotRange:
			s.slots = union(s.slots, a)
		case *message:
			if len(a.Entries) > 0 {
				s.add(slotsOf(a.Entries))
			}
		case phrase:
			s.add(a.args...)
		}
	}
}

func (s *Subject) sharesSlot(other *Subject) bool {
	return slices.ContainsFunc(s.slots, func(a slotRange) bool {
		return slices.ContainsFunc(other.slots, func(b slotRange) bool { return a.first <= b.last && b.first <= a.last })
	})
}

func union[T comparable](list []T, more ...T) []T {
	for _, v := range more {
		if !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	return list
}

func intersect[T comparable](a, b []T) bool {
	return slices.ContainsFunc(a, func(v T) bool { return slices.Contains(b, v) })
}
