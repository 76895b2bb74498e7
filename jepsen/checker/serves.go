package checker

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// phasesPerElection: the probe can't see a single node being starved, so a run may have one
// election without an excuse, and one more for every so many calm phases after the first.
const phasesPerElection = 10

// service checks that a cluster serves when nothing keeps it from doing so.
type service struct {
	*traffic
	slack     int64
	excuses   []history.Interval
	stalls    []history.Interval
	elections []history.Interval
	verdict   record.Verdict
}

// trouble is what went wrong in a calm phase without an excuse.
type trouble struct {
	phase     history.Interval
	failed    []int   // requests, in the order in which they failed
	elections []int64 // when a new leader was seen
}

// judgeService: in each calm phase there are grants, the leader stays, no request fails and
// redirects lead somewhere, and the run does not end in an outage.
func judgeService(r *record.Run, slack time.Duration) record.Verdict {
	s := &service{
		traffic: newTraffic(r.Ops), slack: int64(slack), verdict: fine(Serves), excuses: excusesOf(r.Events, int64(slack)),
		stalls: spansOf(r.Events, record.StallKind), elections: spansOf(r.Events, record.LeaderKind),
	}
	phases := spansOf(r.Events, record.CalmKind)
	var elections []trouble
	for _, phase := range phases {
		if !s.judgeGrants(phase) {
			continue
		}
		s.judgeRedirects(phase)
		switch t := s.troubleIn(phase); {
		case len(t.failed) == 0 && len(t.elections) == 0:
		case s.isOneElection(t):
			elections = append(elections, t)
		default:
			s.blameTrouble(t, "in "+phaseName(phase))
		}
	}
	if tolerated := 1 + (len(phases)-1)/phasesPerElection; len(elections) > tolerated {
		for _, t := range elections {
			s.blameTrouble(t, fmt.Sprintf("%d of %d calm phases had an election without a cause; in %s", len(elections), len(phases), phaseName(t.phase)))
		}
	}
	s.judgeEnd()
	return s.verdict
}

func phaseName(phase history.Interval) string {
	return fmt.Sprintf("the calm phase from %.3fs to %.3fs", seconds(phase.From), seconds(phase.Until))
}

// judgeGrants reports whether a phase has a grant, or needs none. Any stall can cost an
// election, but only long ones explain that there was no grant at all.
func (s *service) judgeGrants(phase history.Interval) bool {
	if s.grants(phase) > 0 || phase.Until-phase.From-covered(s.stalls, phase) <= s.slack {
		return true
	}
	if failed := s.failures(phase); len(failed) > 0 {
		s.blame(failed, phase, "The cluster granted nothing, although no fault was active", "no grant in "+phaseName(phase))
	} else {
		addFinding(&s.verdict, record.Vacuous, "no grant in %s, and no failed request either", phaseName(phase))
	}
	return false
}

// judgeRedirects adds up the times in which clients were sent away again and again, and none
// was served. A single redirect is no failure, so only this notices a cluster that does nothing else.
func (s *service) judgeRedirects(phase history.Interval) {
	excuses := touching(s.excuses, phase)
	var lost int64
	var examples []int
	isExcused := func(at int64) bool { return len(touching(excuses, history.Interval{From: at, Until: at})) > 0 }
	sentAway := slices.DeleteFunc(slices.Clone(s.sent(phase)), func(i int) bool { return s.ops[i].Outcome != history.Moved })
	for n := 1; n < len(sentAway); n++ {
		between := history.Interval{From: s.ops[sentAway[n-1]].Call, Until: s.ops[sentAway[n]].Call}
		if !s.servedIn(between) && !(isExcused(between.From) && isExcused(between.Until)) {
			lost += between.Until - between.From - covered(excuses, between)
			examples = append(examples, sentAway[n-1])
		}
	}
	if lost > s.slack {
		first := &s.ops[examples[0]]
		violate(&s.verdict, record.Violation{
			At: first.Call, Summary: "Clients were sent away and none was served, although no fault was active",
			Ops: examples[:min(len(examples), maxExamples)],
		}, "in %s: requests were only redirected or rejected for %.3fs; the first: %v", phaseName(phase), seconds(lost), first)
	}
}

// failures are the requests of a phase that were rejected or stayed open. One that
// was not overdue at the phase's end may have been hit by the next fault.
func (s *service) failures(phase history.Interval) (failed []int) {
	for _, i := range s.sent(phase) {
		if o := &s.ops[i]; hasFailed(o) && s.failedAt(o) <= phase.Until {
			failed = append(failed, i)
		}
	}
	slices.SortStableFunc(failed, func(a, b int) int { return cmp.Compare(s.failedAt(&s.ops[a]), s.failedAt(&s.ops[b])) })
	return failed
}

func hasFailed(o *record.Op) bool { return o.Outcome == history.Unknown || o.Rejection != "" }

// wasServed reports whether a leader decided o. Busy takes no majority.
func wasServed(o *record.Op) bool {
	return !hasFailed(o) && o.Outcome != history.Moved && o.Outcome != history.Busy
}

func waitOf(o *record.Op) int64 { return int64(o.WaitTime()) }

// failedAt is when a request was given up or became overdue.
func (s *service) failedAt(o *record.Op) int64 { return min(o.Return, o.Call+waitOf(o)+s.slack) }

// troubleIn returns the failures and the changes of leader in a phase that have no excuse.
func (s *service) troubleIn(phase history.Interval) trouble {
	excuses := touching(s.excuses, phase)
	t := trouble{phase: phase}
	t.failed = slices.DeleteFunc(s.failures(phase), func(i int) bool { return len(touching(excuses, s.causeOf(&s.ops[i]))) > 0 })
	changes := s.elections[min(1, len(s.elections)):] // the first leader replaces none
	for _, e := range touching(changes, phase) {
		if len(touching(excuses, e)) == 0 {
			t.elections = append(t.elections, e.From)
		}
	}
	return t
}

// causeOf returns when the cause of a failure must have been. Anything since its call may have
// made a request overdue, but one that fails during its wait was hit shortly before.
func (s *service) causeOf(o *record.Op) history.Interval {
	span := history.Interval{From: o.Call, Until: s.failedAt(o)}
	if span.Until < o.Call+waitOf(o) {
		span.From = max(o.Call, span.Until-s.slack)
	}
	return span
}

// isOneElection reports whether t is a single outage, no longer than the slack, with an election.
func (s *service) isOneElection(t trouble) bool {
	began, ended := int64(history.Never), int64(0)
	for _, i := range t.failed {
		began, ended = min(began, s.failedAt(&s.ops[i])), max(ended, s.ops[i].Call)
	}
	for _, at := range t.elections {
		began, ended = min(began, at), max(ended, at)
	}
	return ended <= began+s.slack && len(touching(s.elections, history.Interval{From: began - s.slack, Until: began + s.slack})) > 0
}

func (s *service) blameTrouble(t trouble, where string) {
	if len(t.failed) > 0 {
		s.blame(t.failed, t.phase, "Requests failed, although no fault was active", where)
	}
	for _, at := range t.elections {
		violate(&s.verdict, record.Violation{At: at, Summary: "The leader changed, although no fault was active"},
			"%s: a leader was elected at %.3fs", where, seconds(at))
	}
}

func (s *service) blame(failed []int, phase history.Interval, summary, where string) {
	first := &s.ops[failed[0]]
	violate(&s.verdict, record.Violation{At: s.failedAt(first), Summary: summary, Ops: failed[:min(len(failed), maxExamples)]},
		"%s: %d of %d requests were rejected or stayed open; the first (%s): %v",
		where, len(failed), len(s.sent(phase)), cmp.Or(first.Rejection, "open"), first)
}

// judgeEnd does not rely on calm phases: the harness records none if it fails to
// heal a fault. Whose failure the outage is stays open then, but it is no pass.
func (s *service) judgeEnd() {
	var outage history.Interval
	for _, i := range s.byCall {
		switch o := &s.ops[i]; {
		case hasFailed(o) || o.Outcome == history.Moved:
			outage.Until = max(outage.Until, o.Call, o.Return-waitOf(o)-s.slack) // an open request counts once it is overdue
		case wasServed(o):
			outage.From = max(outage.From, o.Return)
		}
	}
	if outage.Until-outage.From-covered(s.stalls, outage) > s.slack {
		addFinding(&s.verdict, record.Inconclusive, "the run ends in an outage: no request was served after %.3fs, although clients tried until %.3fs",
			seconds(outage.From), seconds(outage.Until))
	}
}
