package checker

import (
	"slices"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// nodeSpans are times, by node.
type nodeSpans map[int][]history.Interval

// absences say, for a cluster in memory, when the faults have kept which nodes from a quorum.
type absences struct {
	nodes    int
	down     nodeSpans // the process did not run
	crashed  nodeSpans // it was killed, and had no vote yet
	stopped  nodeSpans // it was told to stop, and had no vote yet
	silenced nodeSpans // it was paused or cut off
	changes  []int64   // all begins and ends of those, sorted
}

func absencesOf(r *record.Run) *absences {
	a := &absences{nodes: r.Nodes, down: nodeSpans{}, crashed: nodeSpans{}, stopped: nodeSpans{}, silenced: nodeSpans{}}
	add := func(to nodeSpans, n int, from, until int64) {
		to[n] = append(to[n], history.Interval{From: from, Until: until})
		a.changes = append(a.changes, from, until)
	}
	for _, e := range r.Events {
		for _, n := range e.Silenced {
			add(a.silenced, n, e.From, e.Until)
		}
		for _, n := range e.Nodes {
			var voteless nodeSpans
			switch e.Kind {
			case "kill", "kill-majority", "kill-all":
				voteless = a.crashed
			case "stop":
				voteless = a.stopped
			case "script": // it may have done anything
				add(a.crashed, n, e.From, e.Until+int64(repairSlack))
				add(a.down, n, e.From, e.Until)
				continue
			default:
				continue
			}
			started := nextEvent(r, record.StartKind, n, e.From)
			add(a.down, n, e.From, started)
			add(voteless, n, e.From, nextEvent(r, record.VoteKind, n, started))
		}
	}
	slices.Sort(a.changes)
	a.changes = slices.Compact(a.changes)
	return a
}

// nextEvent returns when node n has had its first event of a kind from a time on, or history.Never.
func nextEvent(r *record.Run, kind string, n int, from int64) int64 {
	next := int64(history.Never)
	for _, e := range r.Events {
		if e.Kind == kind && e.From >= from && slices.Contains(e.Nodes, n) {
			next = min(next, e.From)
		}
	}
	return next
}

// count returns how many nodes are in any of the lists right after a time.
func (a *absences) count(at int64, lists ...nodeSpans) (count int) {
	includes := func(s history.Interval) bool { return s.From <= at && at < s.Until }
	for n := 1; n <= a.nodes; n++ {
		if slices.ContainsFunc(lists, func(of nodeSpans) bool { return slices.ContainsFunc(of[n], includes) }) {
			count++
		}
	}
	return count
}

func (a *absences) isMajority(count int) bool { return count > a.nodes/2 }

// fatal returns the moments from which on the cluster may be lost, sorted: a majority has ended, or it has been
// absent for the longest lease. Stops alone are never fatal, because a node stops only when the others can do without it.
func (a *absences) fatal(maxLease int64) (moments []int64) {
	var outage history.Interval // the latest time without a quorum
	for i, at := range a.changes {
		if a.isMajority(a.count(at, a.crashed, a.stopped)) && a.count(at, a.crashed, a.silenced) > 0 {
			moments = append(moments, at)
		}
		if !a.isMajority(a.count(at, a.crashed, a.stopped, a.silenced)) || a.count(at, a.crashed, a.silenced) == 0 {
			continue
		}
		if at > outage.Until {
			outage.From = at
		}
		outage.Until = min(a.changes[i+1], history.Never-int64(electionTime)) + int64(electionTime)
		if outage.Until-outage.From >= maxLease {
			moments = append(moments, max(at, outage.From+maxLease))
		}
	}
	slices.Sort(moments)
	return moments
}

// undisturbedUntil returns when the next node after a time ends, starts, falls silent or is heard again.
func (a *absences) undisturbedUntil(from int64) int64 {
	until := int64(history.Never)
	for n := 1; n <= a.nodes; n++ {
		for _, s := range slices.Concat(a.down[n], a.silenced[n]) {
			for _, at := range []int64{s.From, s.Until} {
				if at > from {
					until = min(until, at)
				}
			}
		}
	}
	return until
}
