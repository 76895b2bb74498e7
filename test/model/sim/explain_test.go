package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/model/history"
)

// short keeps a run cheap.
var short = Reduction{Requests: 500, HealAt: 10 * second}

func TestTheExplanationIsTrueAndLeavesTheRunAlone(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(2, func(p *Params) bool { return p.Jobs.ByID > 0 && p.UpgradeDelay == 0 })
	for i := range uint64(8) {
		seeds = append(seeds, *firstSeed+i)
	}
	for _, seed := range seeds {
		sim := newSimulation(seed, Options{Explain: true, Reduction: short})
		for _, f := range sim.faults {
			sim.at(f.at, func() { sim.inject(f) })
		}
		if f := sim.run(); f != nil {
			t.Fatalf("seed %d: %v", seed, f)
		}
		sim.close()
		if sim.trace.hash != Run(seed, Options{Reduction: short}).Hash {
			t.Errorf("seed %d: tracing changes the run", seed)
		}
		for _, l := range sim.trace.lines {
			if l.Event == "diverge" || strings.Contains(l.Text, "unknown request") || strings.Contains(l.Text, "%!") {
				t.Fatalf("seed %d: %v", seed, l)
			}
		}
		if sim.checks.stats.Returns > 0 { // the model knows nothing after that
			continue
		}
		for _, o := range sim.history {
			if o.Kind == history.Inspect || o.Kind == history.AskTime { // these are not in the log, and so have no explanation
				continue
			}
			// A node answers busy by itself if a connection has too many requests.
			if o.settled && o.lastReply.Op != 'B' && !strings.HasPrefix(o.logSays, reply{Reply: *o.lastReply}.String()) {
				t.Fatalf("seed %d: %v got %s, but the explanation is %q", seed, o, o.answers, o.logSays)
			}
		}
	}
}

func TestFiltersFollowARequestOrAKey(t *testing.T) {
	r := Run(2, Options{Explain: true, Reduction: short, features: noFeatures})
	grant := r.lines[slices.IndexFunc(r.lines, func(l Line) bool { return l.Event == "got" && strings.Contains(l.Text, "granted") })]
	var events []string
	for _, l := range r.Filter(nil, grant.Requests) {
		if !l.isClusterEvent() {
			events = append(events, l.Event)
		}
	}
	if got := fmt.Sprint(events); got != "[send propose log reply got]" {
		t.Errorf("the events of %v are %s", grant, got)
	}
	lines := slices.DeleteFunc(r.Filter(grant.Keys, nil), func(l Line) bool { return l.isClusterEvent() })
	if len(lines) <= len(events) || slices.ContainsFunc(lines, func(l Line) bool { return !strings.Contains(l.Text, grant.Keys[0]) }) {
		t.Errorf("the lines of %v are %v", grant.Keys, lines)
	}
	if lines := r.Filter([]string{"key-"}, nil); lines != nil {
		t.Errorf("a prefix of a key matches %v", lines)
	}
}

// Otherwise shrinking could produce a failure of its own.
func TestReducedRunsPass(t *testing.T) {
	need.Slow(t)
	for i, r := range []Reduction{
		{Faults: []int{}, Clients: []int{}},
		{Clients: []int{3}, Tasks: 1},
		{Requests: 1, HealAt: millisecond},
		{Idle: 60 * second, HealAt: second},
		{Skip: 30 * second, Idle: 4 * second, HealAt: 5 * second},
	} {
		if res := Run(*firstSeed+uint64(i), Options{Reduction: r}); res.Failed() {
			t.Errorf("seed %d with %+v: %v", res.Seed, r, res.Failure)
		}
	}
}

func TestShrinkingDropsEverythingAndKeepsTheFailure(t *testing.T) {
	need.Slow(t)
	opt := Options{features: noFeatures, watch: func(sim *Simulation) {
		if sim.requests == 0 {
			checkTokens.failf("a smaller failure of another kind")
		}
		if sim.now+sim.reduction.Skip > 5*second {
			checkTokens.failf("the wanted failure")
		}
	}}
	before := Run(2, opt)
	opt.Reduction = Shrink(before, opt, 100)
	after := Run(2, opt)
	if !after.Failed() || after.Failure.Summary != "the wanted failure" || len(after.Faults) != 1 || len(after.Clients)*2 > len(before.Clients) ||
		after.Requests*10 > before.Requests || after.Simulated*10 > before.Simulated {
		t.Errorf("%+v shrinks\n%+v to\n%+v", opt.Reduction, before, after)
	}
}

func failAnAssertion(*Simulation) { panic("BUG: on purpose") }

func TestPanicIsReportedAsAnAssertionOrACrash(t *testing.T) {
	for want, watch := range map[Check]func(*Simulation){
		"assertion in sim.failAnAssertion": failAnAssertion,
		crash:                              func(sim *Simulation) { sim.hosts[maxHosts].pause() },
	} {
		f := Run(2, Options{watch: watch}).Failure
		if f == nil || f.Check != want || !strings.Contains(fmt.Sprint(f.Details), "explain_test.go") {
			t.Errorf("got %v, want %s with its stack", f, want)
		}
	}
}
