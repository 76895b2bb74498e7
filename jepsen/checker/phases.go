package checker

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// Phases counts, for each calm phase and each fault, the requests that were sent
// during it, and the grants that arrived during it. A calm phase is not charged with
// waiters that the next fault hit; slack is as in Options.
func Phases(r *record.Run, slack time.Duration) []record.Phase {
	t := &service{traffic: newTraffic(r.Ops), slack: int64(slack)}
	var phases []record.Phase
	for i, e := range r.Events {
		if !isPhase(&e) {
			continue
		}
		span := history.Interval{From: e.From, Until: e.Until}
		sent := t.sent(span)
		p := record.Phase{Event: i, Requests: len(sent), Grants: t.grants(span)}
		withRecovery := span
		if e.IsFault() {
			withRecovery.Until = max(t.nextGrant(e.Until), nextPhase(r.Events, i))
		}
		p.LongestGap = t.longestGap(withRecovery)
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

func isPhase(e *record.Event) bool { return e.IsFault() || e.Kind == record.CalmKind }

// nextPhase returns when the first phase after a fault begins, or the fault's end if none follows.
// What happens until then, such as an election when a member returns, is still due to that fault.
func nextPhase(events []record.Event, fault int) int64 {
	healed, next := events[fault].Until, int64(history.Never)
	for i := range events {
		if e := &events[i]; i != fault && e.From >= healed && isPhase(e) {
			next = min(next, e.From)
		}
	}
	if next == history.Never {
		return healed
	}
	return next
}

// traffic finds requests by time.
type traffic struct {
	ops     []record.Op
	byCall  []int   // indexes in ops
	granted []int64 // sorted
	served  []int64 // without a relay, which does not show that redirects lead anywhere; sorted
}

func newTraffic(ops []record.Op) *traffic {
	t := &traffic{ops: ops}
	for i := range ops {
		if ops[i].Kind != history.Gone {
			t.byCall = append(t.byCall, i)
			if wasServed(&ops[i]) && ops[i].RelayedTo == 0 {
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

// nextGrant returns when the first grant since a time has arrived. If none has, it returns when the clients last tried.
func (t *traffic) nextGrant(since int64) int64 {
	if i, _ := slices.BinarySearch(t.granted, since); i < len(t.granted) {
		return t.granted[i]
	}
	if len(t.byCall) == 0 {
		return since
	}
	return t.ops[t.byCall[len(t.byCall)-1]].Call
}

// longestGap returns the longest part of s in which no grant has arrived.
func (t *traffic) longestGap(s history.Interval) time.Duration {
	longest, last := int64(0), s.From
	for _, at := range within(t.granted, s, func(at int64) int64 { return at }) {
		longest, last = max(longest, at-last), at
	}
	return time.Duration(max(longest, s.Until-last))
}

func (t *traffic) servedIn(s history.Interval) bool {
	return len(within(t.served, s, func(at int64) int64 { return at })) > 0
}

// within returns the part of a list, sorted by time, that lies in s.
func within[T any](list []T, s history.Interval, at func(T) int64) []T {
	list = list[sort.Search(len(list), func(i int) bool { return at(list[i]) >= s.From }):]
	return list[:sort.Search(len(list), func(i int) bool { return at(list[i]) > s.Until })]
}
