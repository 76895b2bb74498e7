package checker

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// The checks beside those of package history.
const (
	Register          = "fenced counter"     // the registers behind the locks lost no increment
	Bank              = "bank"               // the tellers lost no money
	Digests           = "digests"            // equal tables after equal entries
	Nodes             = "nodes"              // no process ended by itself
	UnexpectedReplies = "unexpected replies" // every reply answers what was asked, once
	Serves            = "serves in calm"     // without a fault there are grants, the leader stays, and no request fails
	Losses            = "losses"             // a cluster in memory is lost only with a majority, and repairs itself in time
	Waits             = "waiting periods"    // a cluster on disk waits when it may have forgotten locks, and only then
	NotVacuous        = "not vacuous"        // enough happened
)

// maxFindings limits the findings that one check reports.
const maxFindings = 20

// maxExamples limits the requests that one finding names.
const maxExamples = 5

// Options are what a run is measured by.
type Options struct {
	// Drift is how far the rate of a node's clock may be from that of the
	// harness, as a fraction.
	Drift float64
	// Search bounds the search for an explanation, for each key; 0: no bound.
	Search time.Duration
	// Slack is how much longer than it must an answer may take in calm.
	Slack time.Duration
	// Least is below which counts the run is vacuous, by Count.Name; absent: 0.
	Least map[string]int
	// Recorded says that nobody may have watched the nodes. The checks of digests and
	// exits are then left out unless the run has some.
	Recorded bool
}

// Judge returns one verdict for each check, always in the same order,
// and what was counted. It neither changes nor keeps r. It panics if calm times
// overlap. The search takes one core.
func Judge(r *record.Run, o Options) ([]record.Verdict, []record.Count) {
	ops := make([]history.Op, len(r.Ops))
	for i := range r.Ops {
		ops[i] = r.Ops[i].Op
	}
	var ofLosses []record.Verdict
	explained := spansOf(r.Events, record.LossKind) // on disk, only a fault records one
	if r.MaxLease > 0 {
		var verdict record.Verdict
		verdict, explained = judgeLosses(r, o.Slack)
		ofLosses = append(ofLosses, verdict)
	} else {
		forgetRevivals(ops, explained)
	}
	if r.WaitingPeriod > 0 || len(spansOf(r.Events, record.WaitKind)) > 0 {
		verdict, allowed := judgeWaits(r, o.Slack)
		ofLosses = append(ofLosses, verdict)
		forgetTimeOuts(ops, allowed, o.Slack)
	}
	forgetDenials(ops, explained, o.Slack)
	forgetLogTimes(ops, explained)
	rules := history.Rules{
		Drift: o.Drift, Slack: o.Slack, Search: o.Search, Calm: spansOf(r.Events, record.CalmKind),
		TakeOverExpired: r.Standalone, Busy: r.Limits,
	}
	found := slices.Concat(history.Cheap(ops, rules), history.Search(ops, rules))
	var verdicts []record.Verdict
	for _, check := range history.Checks {
		verdicts = append(verdicts, ofHistory(r, check, found))
	}
	verdicts = append(verdicts, judgeRegisters(r))
	if len(r.Tellers) > 0 {
		verdicts = append(verdicts, judgeBank(r))
	}
	if !o.Recorded || len(r.Digests) > 0 {
		verdicts = append(verdicts, judgeDigests(r))
	}
	if v := judgeNodes(r); !o.Recorded || v.Result != record.OK {
		verdicts = append(verdicts, v)
	}
	verdicts = append(verdicts, ofLosses...)
	counts := count(r, o.Least)
	return append(verdicts, judgeUnexpectedReplies(r), judgeService(r, o.Slack), judgeCounts(counts)), counts
}

// spansOf returns the times of the events of one kind, sorted.
func spansOf(events []record.Event, kind string) []history.Interval {
	var spans []history.Interval
	for _, e := range events {
		if e.Kind == kind {
			spans = append(spans, history.Interval{From: e.From, Until: e.Until})
		}
	}
	slices.SortFunc(spans, func(a, b history.Interval) int { return cmp.Compare(a.From, b.From) })
	return spans
}

// ofHistory is the verdict of one check of package history.
func ofHistory(r *record.Run, check string, found []history.Finding) record.Verdict {
	v := fine(check)
	for _, f := range found {
		if f.Check != check {
			continue
		}
		if f.Verdict == history.Inconclusive {
			addFinding(&v, record.Inconclusive, "key %q: %s", f.Key, f.Why)
			continue
		}
		keys := []string{f.Key}
		if len(f.Ops) > 0 && !slices.Contains(r.Ops[f.Ops[0]].Keys(), f.Key) { // it names several
			keys = slices.Clone(r.Ops[f.Ops[0]].Keys())
		}
		violate(&v, record.Violation{At: f.At, Summary: f.Summary, Keys: keys, Ops: f.Ops}, "key %q: %s", f.Key, f.Why)
	}
	slices.Sort(v.Ops)
	v.Ops = slices.Compact(v.Ops)
	return v
}

func fine(check string) record.Verdict {
	return record.Verdict{Check: check, Result: record.OK, Findings: []string{}, Ops: []int{}}
}

// addFinding adds a finding to a verdict. A violated verdict stays violated.
func addFinding(v *record.Verdict, result string, format string, args ...any) {
	if v.Result != record.Violated {
		v.Result = result
	}
	if len(v.Findings) < maxFindings {
		v.Findings = append(v.Findings, fmt.Sprintf(format, args...))
	}
}

// violate adds a violation. The earliest one comes first.
func violate(v *record.Verdict, found record.Violation, format string, args ...any) {
	if len(v.Findings) < maxFindings {
		v.Ops = append(v.Ops, found.Ops...)
	}
	if v.First != nil && v.First.At <= found.At {
		addFinding(v, record.Violated, format, args...)
		return
	}
	v.Result, v.First = record.Violated, &found
	v.Findings = slices.Insert(v.Findings[:min(len(v.Findings), maxFindings-1)], 0, fmt.Sprintf(format, args...))
}

func seconds(ns int64) float64 { return float64(ns) / 1e9 }
