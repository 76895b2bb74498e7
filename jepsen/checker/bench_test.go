package checker_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

// long returns a run of about n requests: generated ones, one after the other,
// each with keys of its own, or all with the same two.
func long(n int, sameKeys bool) *record.Run {
	var part []*generated
	for seed := range uint64(20) {
		part = append(part, generate(2*seed)) // calm
	}
	run := &record.Run{Nodes: 3, Digests: part[0].Digests}
	var at int64
	var tokens uint64
	for i := 0; len(run.Ops) < n; i++ {
		g := part[i%len(part)]
		highest := tokens
		for _, o := range g.Ops {
			o.Call, o.Return, o.Conn = o.Call+at, o.Return+at, o.Conn+1000*i
			if o.Token > 0 && o.Token < historytest.Nobodys {
				o.Token += tokens
				highest = max(highest, o.Token)
			}
			if !sameKeys {
				o.Key = fmt.Sprint(o.Key, "-", i)
			}
			run.Ops = append(run.Ops, o)
		}
		run.Events = append(run.Events, record.Event{From: at + 1, Until: at + 60*second, Kind: record.CalmKind})
		at, tokens = at+100*second, highest
	}
	return run
}

func BenchmarkCheap(b *testing.B) {
	for _, sameKeys := range []bool{false, true} {
		run := long(1_000_000, sameKeys)
		var ops []history.Op
		for i := range run.Ops {
			ops = append(ops, run.Ops[i].Op)
		}
		rules := history.Rules{Slack: slack}
		for _, e := range run.Events {
			rules.Calm = append(rules.Calm, history.Interval{From: e.From, Until: e.Until})
		}
		b.Run(fmt.Sprintf("sameKeys=%v", sameKeys), func(b *testing.B) {
			for b.Loop() {
				if found := history.Cheap(ops, rules); len(found) > 0 {
					b.Fatal(found[0])
				}
			}
		})
	}
}

// The search takes much longer for a key with many requests.
func BenchmarkJudge(b *testing.B) {
	for _, c := range []struct {
		requests int
		sameKeys bool
	}{{1_000_000, false}, {5_000, true}, {10_000, true}, {20_000, true}, {40_000, true}} {
		run := long(c.requests, c.sameKeys)
		b.Run(fmt.Sprintf("requests=%d/sameKeys=%v", c.requests, c.sameKeys), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				verdicts, _ := checker.Judge(run, checker.Options{Slack: slack, Search: time.Minute})
				// Generated clients give up at random.
				verdicts = slices.DeleteFunc(verdicts, func(v record.Verdict) bool { return v.Check == checker.Serves })
				if result, _ := record.Outcome(verdicts); result != record.OK {
					b.Fatal(verdicts)
				}
			}
		})
	}
}
