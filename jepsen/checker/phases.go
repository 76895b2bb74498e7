package checker

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/history"
)

// Phases counts, for each calm phase and each fault, the requests that were sent
// during it, and the grants that arrived during it. A calm phase is not charged with
// waiters that the next fault hit; slack is as in Options.
func Phases(r *record.Run, slack time.Duration) []record.Phase {
	t := &service{traffic: newTraffic(r.Ops), slack: int64(slack)}
	var phases []record.Phase
	for i, e := range r.Events {
		if !e.IsFault() && e.Kind != record.CalmKind {
			continue
		}
		span := history.Interval{From: e.From, Until: e.Until}
		sent := t.sent(span)
		p := record.Phase{Event: i, Requests: len(sent), Grants: t.grants(span)}
		for _, op := range sent {
			switch o := &r.Ops[op]; {
			case !e.IsFault() && t.failedAt(o) > span.Until:
			case o.Rejection != "":
				p.Rejected++
			case o.Outcome == history.Unknown:
				p.Open++
			}
		}
		phases = append(phases, p)
	}
	return phases
}

// traffic finds requests by time.
type traffic struct {
	ops     []record.Op
	byCall  []int   // indexes in ops
	granted []int64 // sorted
	served  []int64 // sorted
}

func newTraffic(ops []record.Op) *traffic {
	t := &traffic{ops: ops}
	for i := range ops {
		if ops[i].Kind != history.Gone {
			t.byCall = append(t.byCall, i)
			if wasServed(&ops[i]) {
				t.served = append(t.served, ops[i].Return)
			}
		}
		if ops[i].Outcome == history.Granted {
			t.granted = append(t.granted, ops[i].Return)
		}
	}
	slices.SortFunc(t.byCall, func(a, b int) int { return cmp.Compare(ops[a].Call, ops[b].Call) })
	slices.Sort(t.granted)
	slices.Sort(t.served)
	return t
}

func (t *traffic) sent(s history.Interval) []int {
	return within(t.byCall, s, func(i int) int64 { return t.ops[i].Call })
}

func (t *traffic) grants(s history.Interval) int {
	return len(within(t.granted, s, func(at int64) int64 { return at }))
}

func (t *traffic) servedIn(s history.Interval) bool {
	return len(within(t.served, s, func(at int64) int64 { return at })) > 0
}

// within returns the part of a list, sorted by time, that lies in s.
func within[T any](list []T, s history.Interval, at func(T) int64) []T {
	list = list[sort.Search(len(list), func(i int) bool { return at(list[i]) >= s.From }):]
	return list[:sort.Search(len(list), func(i int) bool { return at(list[i]) > s.Until })]
}
