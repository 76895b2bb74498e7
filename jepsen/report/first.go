package report

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// firstViolation is the top of the page: what is needed to understand the violation.
type firstViolation struct {
	record.Violation
	Check, Finding string
	Seconds        float64
	WallClock      string
	Leader         string
	Faults         []string
	Holders        holders
	Requests       []requestRow
	Logs           []logLine
}

// firstOf returns nil if nothing was violated.
func firstOf(r *record.Run, holds map[string][]*hold) *firstViolation {
	v := record.FirstViolation(r.Verdicts)
	if v == nil {
		return nil
	}
	at := v.First.At
	f := &firstViolation{
		Violation: *v.First, Check: v.Check, Seconds: seconds(at), Leader: leaderAt(r, at), Faults: faultsBefore(r, at),
		Holders: holdersAround(r, v.First, holds), Requests: requestsAround(r, v.First), Logs: logsNear(withoutTraces(r.Logs), at, firstLogsPerNode),
	}
	f.Summary, f.Nodes = cut(f.Summary), nodesInvolved(r, v.First)
	if len(v.Findings) > 0 {
		f.Finding = cut(v.Findings[0])
	}
	if started, err := time.Parse(time.RFC3339, r.Started); err == nil {
		f.WallClock = started.Add(time.Duration(at)).Format("15:04:05.000Z07:00")
	}
	if len(f.Logs) > 0 {
		i := sort.Search(len(f.Logs), func(i int) bool { return f.Logs[i].At > f.Seconds })
		f.Logs = slices.Insert(f.Logs, i, logLine{At: f.Seconds, Text: f.Summary})
	}
	return f
}

func nodesInvolved(r *record.Run, v *record.Violation) []int {
	nodes := slices.Clone(v.Nodes)
	for _, i := range v.Ops {
		for _, n := range []int{r.Ops[i].Node, r.Ops[i].RelayedTo} {
			if n != 0 {
				nodes = append(nodes, n)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// leaderAt describes the last change of leader before a moment, and one right after it:
// clients often reach a new leader before the harness has seen it.
func leaderAt(r *record.Run, at int64) (s string) {
	for _, e := range byTime(r.Events) {
		switch {
		case e.Kind != record.LeaderKind || len(e.Nodes) == 0:
		case e.From <= at:
			s = fmt.Sprintf("node %d at %.3f s", e.Nodes[0], seconds(e.From))
		case e.From <= at+int64(time.Second):
			return fmt.Sprintf("%s, then node %d at %.3f s", cmp.Or(s, "none"), e.Nodes[0], seconds(e.From))
		}
	}
	return s
}

// faultsBefore describes the last faults that were injected before a moment.
func faultsBefore(r *record.Run, at int64) (list []string) {
	faults := slices.DeleteFunc(byTime(r.Events), func(e record.Event) bool { return !e.IsFault() || e.From > at })
	for _, e := range slices.Backward(eventsNear(faults, at, firstFaultsMost)) {
		s := fmt.Sprintf("Active since %.3f s", seconds(e.From))
		if e.Until < at {
			s = fmt.Sprintf("Healed %.3f s earlier", seconds(at-e.Until))
		}
		s += ": " + cmp.Or(e.What, e.Kind)
		if len(e.Nodes) > 0 {
			s += " (node " + join(e.Nodes) + ")"
		}
		list = append(list, cut(s+". Effect: "+cmp.Or(e.Effect, "none seen")))
	}
	if more := len(faults) - len(list); more > 0 {
		list = append(list, fmt.Sprintf("and %d more", more))
	}
	return list
}

func eventsNear(events []record.Event, at int64, n int) []record.Event {
	return nearest(events, n, func(e record.Event) int64 {
		distance := gap(at, history.Interval{From: e.From, Until: e.Until})
		if e.Kind == record.StallKind && distance > int64(time.Minute) { // a busy machine has thousands
			return history.Never
		}
		return distance
	})
}
