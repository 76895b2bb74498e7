package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/benchmarks/clients/go/group"
)

// change makes an outcome differ from usualOutcome.
type change func(*outcome)

// The groups of usualOutcome.
const (
	testLarge = iota
	testSmall
	testCallers
)

func usualOutcome(changes ...change) outcome {
	o := outcome{membersTime: 10 * time.Second, memberPeakBytes: 100e6, groups: []groupOutcome{
		testLarge: {
			Group:  group.Group{Name: "large", Kind: group.Holders, Clients: 1000, PerClient: 500},
			Report: group.Report{ProcessorTime: 3 * time.Second}, ready: group.Ready{Took: 10 * time.Second}, peakBytes: 100e6,
		},
		testSmall: {Group: group.Group{Name: "small", Kind: group.Holders, Clients: 1, PerClient: 5}, ready: group.Ready{Took: time.Millisecond}},
		testCallers: {
			Group:  group.Group{Name: "callers", Kind: group.Callers},
			Report: group.Report{Pairs: 3000, Took: 6 * time.Second, AcquireP99: time.Second, ProcessorTime: time.Second},
		},
	}}
	for _, change := range changes {
		change(&o)
	}
	return o
}

func unchanged(*outcome)         {}
func loses(group int) change     { return func(o *outcome) { o.groups[group].Lost = 5 } }
func makesPairs(n int) change    { return func(o *outcome) { o.groups[testCallers].Pairs = n } }
func memberMB(mb float64) change { return func(o *outcome) { o.memberPeakBytes = mb * 1e6 } }

func membersSeconds(n time.Duration) change {
	return func(o *outcome) { o.membersTime = n * time.Second }
}

func p99Millis(n time.Duration) change {
	return func(o *outcome) { o.groups[testCallers].AcquireP99 = n * time.Millisecond }
}

func readySeconds(group int, n time.Duration) change {
	return func(o *outcome) { o.groups[group].ready.Took = n * time.Second }
}

// holderCalls lets the large holder also take and release other locks.
func holderCalls(pairs int) change {
	return func(o *outcome) {
		g := &o.groups[testLarge]
		g.Pause = time.Millisecond
		g.Pairs = pairs
		g.Took = 6 * time.Second
	}
}

func gapMillis(group int, n time.Duration) change {
	return func(o *outcome) { o.groups[group].LongestGap = n * time.Millisecond }
}

func voteMillis(n time.Duration) change {
	return func(o *outcome) { o.withoutVote = n * time.Millisecond }
}

func earlierMB(mb float64) change { return func(o *outcome) { o.earlierPeakBytes = mb * 1e6 } }

func withoutHolders(o *outcome) { o.groups = o.groups[testCallers:] }

func TestWhatIsWorseInOneRun(t *testing.T) {
	for name, c := range map[string]struct {
		ours, theirs []change
		worse        string // the figure, if any
	}{
		"the same figures":                    {},
		"a loss where the other has none":     {ours: []change{loses(testLarge)}, worse: "lost locks"},
		"a loss on both sides":                {ours: []change{loses(testLarge)}, theirs: []change{loses(testLarge)}},
		"a loss that harms another group":     {ours: []change{loses(testSmall)}, theirs: []change{loses(testLarge)}, worse: "lost locks"},
		"a higher cost than one who has lost": {ours: []change{membersSeconds(30)}, theirs: []change{loses(testLarge)}},
		"1.5 times the time for a pair":       {ours: []change{makesPairs(2000)}, worse: "time for a pair of callers"},
		"a quarter less of the rate":          {ours: []change{makesPairs(2250)}},
		"1.5 times the time for many locks":   {ours: []change{readySeconds(testLarge, 15)}, worse: "time for the locks of large"},
		"far more time for a few locks":       {ours: []change{readySeconds(testSmall, 1)}},
		"three times the p99":                 {ours: []change{p99Millis(3000)}, worse: "p99 of callers"},
		"almost three times the p99":          {ours: []change{p99Millis(2900)}},
		"1.5 times the members' time":         {ours: []change{membersSeconds(15)}, worse: "processor time of the members"},
		"1.4 times the members' time":         {ours: []change{membersSeconds(14)}},
		"1.5 times a member's memory":         {ours: []change{memberMB(150)}, worse: "memory of the largest member"},
		"twice the costs for twice the work": {
			ours: []change{membersSeconds(20), memberMB(200), makesPairs(6000), withoutHolders}, theirs: []change{withoutHolders},
		},
		"twice the time for twice the pairs of a small group": {
			ours: []change{membersSeconds(20), makesPairs(6000)}, worse: "processor time of the members",
		},
		"a holder whose own calls starve": {
			ours: []change{holderCalls(0)}, theirs: []change{holderCalls(150)}, worse: "time for a pair of large",
		},
		"1.5 times the clients' time": {
			ours: []change{func(o *outcome) { o.groups[testSmall].ProcessorTime = 2 * time.Second }}, worse: "processor time of the clients",
		},
		"1.5 times the clients' memory": {
			ours: []change{func(o *outcome) { o.groups[testSmall].peakBytes = 50e6 }}, worse: "memory of the clients",
		},
		"somewhat more time for fewer pairs of callers alone": {
			ours: []change{membersSeconds(12), memberMB(120), makesPairs(2250), withoutHolders}, theirs: []change{withoutHolders},
			worse: "processor time of the members",
		},
		"the same beside holders, who may have caused it": {ours: []change{membersSeconds(12), memberMB(120), makesPairs(2250)}},
		"a gap three times as long and a second longer": {
			ours: []change{gapMillis(testCallers, 1500)}, theirs: []change{gapMillis(testCallers, 500)},
			worse: "longest time without a grant for callers",
		},
		"a gap far longer, but not by a second": {
			ours: []change{gapMillis(testCallers, 1009)}, theirs: []change{gapMillis(testCallers, 10)},
		},
		"a gap seconds longer, but not three times": {
			ours: []change{gapMillis(testCallers, 5900)}, theirs: []change{gapMillis(testCallers, 2000)},
		},
		"a long gap that more pairs do not excuse": {
			ours: []change{gapMillis(testCallers, 3000), makesPairs(30_000)}, theirs: []change{gapMillis(testCallers, 1000)},
			worse: "longest time without a grant for callers",
		},
		"a long gap in a holder's own calls": {
			ours: []change{holderCalls(150), gapMillis(testLarge, 2000)}, theirs: []change{holderCalls(150), gapMillis(testLarge, 100)},
			worse: "longest time without a grant for large",
		},
		"a vote that is back far later": {
			ours: []change{voteMillis(1500)}, theirs: []change{voteMillis(500)}, worse: "time until the restarted member votes",
		},
		"a vote that is back less than a second later": {ours: []change{voteMillis(900)}, theirs: []change{voteMillis(100)}},
		"1.4 times the memory after the earlier pairs": {ours: []change{earlierMB(140)}, theirs: []change{earlierMB(100)}},
		"1.5 times that memory, which more pairs later on do not excuse": {
			ours: []change{earlierMB(150), memberMB(150), makesPairs(30_000)}, theirs: []change{earlierMB(100)},
			worse: "memory of the largest member after the earlier pairs",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var figures []string
			for figure := range usualOutcome(c.ours...).regressions(usualOutcome(c.theirs...)) {
				figures = append(figures, figure)
			}
			if got := strings.Join(figures, ", "); got != c.worse {
				t.Errorf("worse in %q, want %q", got, c.worse)
			}
		})
	}
}

// script has the changes in each run of the builds "new", "a" and "b". Runs beyond it are as usual, and nil fails.
type script map[string][]change

// play returns the verdict, and the names of the builds in the order of their runs.
func (s script) play(judge func(trial) verdict, against ...string) (verdict, string) {
	var order []string
	runs := map[string]int{}
	t := trial{judged: build{name: "new"}, run: func(b build) (outcome, error) {
		order = append(order, b.name)
		number := runs[b.name]
		runs[b.name]++
		if number >= len(s[b.name]) {
			return usualOutcome(), nil
		}
		if s[b.name][number] == nil {
			return outcome{}, errors.New("no leader")
		}
		return usualOutcome(s[b.name][number]), nil
	}}
	for _, name := range against {
		t.against = append(t.against, build{name: name})
	}
	v := judge(t)
	return v, strings.Join(order, " ")
}

type trialCase struct {
	script   script
	order    string
	failures []string // how each begins
	remark   string   // one of them, if any are expected
}

func (c trialCase) check(t *testing.T, judge func(trial) verdict, against ...string) {
	v, order := c.script.play(judge, against...)
	if order != c.order {
		t.Errorf("the runs were %q, want %q", order, c.order)
	}
	if !slices.EqualFunc(v.failures, c.failures, strings.HasPrefix) {
		t.Errorf("the failures are %q, want %q", v.failures, c.failures)
	}
	if c.remark != "" && !slices.Contains(v.remarks, c.remark) {
		t.Errorf("the remarks are %q, want %q among them", v.remarks, c.remark)
	}
}

func TestABuildIsWorseOnlyInThreeRunsOfThree(t *testing.T) {
	slow := p99Millis(5000)
	lost := loses(testLarge)
	for name, c := range map[string]trialCase{
		"a load that is not suspect runs once": {order: "new a b"},
		"worse than both in all runs": {
			script: script{"new": {slow, slow, slow}}, order: "new a b b a new new a b",
			failures: []string{"worse than a in p99 of callers: 5000 against 1000 ms", "worse than b in p99 of callers"},
		},
		"only the suspect comparison is repeated": {
			script: script{"new": {lost, loses(testSmall), lost}, "a": {lost}}, order: "new a b b new new b",
			failures: []string{"worse than b in lost locks: 5 of large against none, 5 of small against none, 5 of large against none"},
		},
		"the second run clears it": {script: script{"new": {slow}}, order: "new a b b a new"},
		"the third run clears it, but a loss is mentioned": {
			script: script{"new": {lost, lost}}, order: "new a b b a new new a b", remark: "in run 2, new lost 5 locks",
		},
		"different figures do not add up": {script: script{"new": {slow, memberMB(200), slow}}, order: "new a b b a new"},
		"different builds do not add up": {
			script: script{"new": {slow, slow, slow}, "a": {unchanged, slow}, "b": {slow}}, order: "new a b a new",
		},
		"a comparison that a loss has spoilt is mentioned": {
			script: script{"b": {lost}}, order: "new a b", remark: "in run 1, b lost 5 locks, so its costs were not compared",
		},
		"a run in which the others lose clears nothing": {
			script: script{"new": {slow, slow, slow, slow}, "a": {lost}, "b": {lost}}, order: "new a b b a new new a b b a new",
			failures: []string{"worse than a in p99", "worse than b in p99"},
		},
		"nor does a late one": {
			script: script{"new": {lost, lost, lost, lost}, "a": {lost}, "b": {unchanged, unchanged, lost}}, order: "new a b b new new b b new",
			failures: []string{"worse than b in lost locks"},
		},
		"too few runs count for a verdict": {
			script:   script{"new": {slow}, "a": {lost}, "b": {unchanged, lost, lost, lost, lost, lost}},
			order:    "new a b b new new b b new new b b new",
			failures: []string{"no verdict, because only 1 of 6 runs counted, but worse than b in p99"},
		},
		"every build always loses": {
			script: script{"new": {lost, lost, lost}, "a": {lost, lost, lost}, "b": {lost, lost, lost}}, order: "new a b b a new new a b",
			failures: []string{"no verdict, because every build lost locks"},
		},
		"only the others always lose": {
			script: script{"a": {lost, lost, lost}, "b": {lost, lost, lost}}, order: "new a b b a new new a b",
		},
		"the build cannot run":  {script: script{"new": {nil}}, order: "new", failures: []string{"it could not run on new: no leader"}},
		"a release cannot run":  {script: script{"b": {nil}}, order: "new a b", failures: []string{"it could not run on b"}},
		"a repetition can fail": {script: script{"new": {slow, nil}}, order: "new a b b a new", failures: []string{"it could not run on new"}},
	} {
		t.Run(name, func(t *testing.T) { c.check(t, trial.findWorse, "a", "b") })
	}
}

func TestALosslessBuildKeepsItsLocksInThreeRunsThatCount(t *testing.T) {
	lost := loses(testSmall)
	for name, c := range map[string]trialCase{
		"no loss": {order: "new a a new new a"},
		"one loss is enough": {
			script: script{"new": {unchanged, lost}}, order: "new a a new new a", failures: []string{"in run 2, new lost 5 locks"},
		},
		"a run in which the other loses is made again": {
			script: script{"new": {lost}, "a": {lost}}, order: "new a a new new a a new",
			remark: "run 1 does not count, because the other builds lost locks",
		},
		"too few runs count": {
			script: script{"a": {lost, lost, lost, lost}}, order: "new a a new new a a new new a a new", failures: []string{"only 2 of 6 runs counted"},
		},
		"a run fails": {script: script{"a": {nil}}, order: "new a", failures: []string{"it could not run on a"}},
	} {
		t.Run(name, func(t *testing.T) { c.check(t, trial.requireLossless, "a") })
	}
}
