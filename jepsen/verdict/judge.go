package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/history"
)

// The checks beside those of package history.
const (
	Register   = "fenced counter"     // the registers behind the locks lost no increment
	Digests    = "digests"            // equal tables after equal entries
	Nodes      = "nodes"              // no process ended by itself
	Strays     = "unexpected replies" // every reply answers what was asked, once
	NotVacuous = "not vacuous"        // enough happened
)

// maxTold limits the findings that one check reports.
const maxTold = 20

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
}

// Judge returns one verdict for each check, always all of them in the same order,
// and what was counted. It neither changes nor keeps r. It panics if calm times
// overlap. The search takes one core.
func Judge(r *record.Run, o Options) ([]record.Verdict, []record.Count) {
	ops := make([]history.Op, len(r.Ops))
	for i := range r.Ops {
		ops[i] = r.Ops[i].Op
	}
	rules := history.Rules{Drift: o.Drift, Slack: o.Slack, Search: o.Search, Calm: calm(r.Events)}
	found := slices.Concat(history.Cheap(ops, rules), history.Search(ops, rules))
	var verdicts []record.Verdict
	for _, check := range history.Checks {
		verdicts = append(verdicts, ofHistory(check, found))
	}
	counts := count(r, o.Least)
	return append(verdicts, judgeRegisters(r), judgeDigests(r), judgeNodes(r), judgeStrays(r), judgeCounts(counts)), counts
}

// calm returns the calm times of a run, by time.
func calm(events []record.Event) []history.Span {
	var spans []history.Span
	for _, e := range events {
		if e.Kind == record.CalmKind {
			spans = append(spans, history.Span{From: e.From, Until: e.Until})
		}
	}
	slices.SortFunc(spans, func(a, b history.Span) int { return cmp.Compare(a.From, b.From) })
	return spans
}

// ofHistory is the verdict of one check of package history.
func ofHistory(check string, found []history.Finding) record.Verdict {
	v := fine(check)
	for _, f := range found {
		if f.Check != check {
			continue
		}
		result := record.Violated
		if f.Verdict == history.Inconclusive {
			result = record.Inconclusive
		}
		tell(&v, result, f.Ops, "key %q: %s", f.Key, f.Why)
	}
	slices.Sort(v.Ops)
	v.Ops = slices.Compact(v.Ops)
	return v
}

func fine(check string) record.Verdict {
	return record.Verdict{Check: check, Result: record.OK, Told: []string{}, Ops: []int{}}
}

// tell adds what a check has found. A violation stays one.
func tell(v *record.Verdict, result string, ops []int, format string, args ...any) {
	if v.Result != record.Violated {
		v.Result = result
	}
	if len(v.Told) < maxTold {
		v.Told = append(v.Told, fmt.Sprintf(format, args...))
		v.Ops = append(v.Ops, ops...)
	}
}
