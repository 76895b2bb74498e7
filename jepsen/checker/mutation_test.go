package checker_test

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/kit/need"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

var firstSeed = flag.Uint64("seed", 1, "seed of the first random run")

const (
	runs   = 25
	second = historytest.Second
	slack  = 200 * time.Millisecond
)

// generated is a run of servers that kept their promises; half of them are calm
// all the time, the others do nothing for a while now and then.
type generated struct {
	record.Run
	rng *rand.Rand
}

func generate(seed uint64) *generated {
	g := &generated{rng: rand.New(rand.NewPCG(seed, 0))}
	g.Nodes = 3
	ops, calm := []history.Op(nil), []history.Interval{{From: 1, Until: history.Never}}
	if seed%2 == 0 {
		ops = historytest.Generate(g.rng, false)
	} else {
		ops, calm = historytest.GenerateStalled(g.rng, false)
	}
	for _, o := range ops {
		g.Ops = append(g.Ops, record.Op{Op: o})
		g.End = max(g.End, o.Return)
	}
	for _, span := range calm {
		g.Events = append(g.Events, record.Event{From: span.From, Until: span.Until, Kind: record.CalmKind})
	}
	for node := range g.Nodes {
		g.Digests = append(g.Digests, record.Digest{Node: node + 1, Index: 1024, Hash: "same"})
	}
	g.useRegisters()
	return g
}

// useRegisters lets each holder read when it is granted, and write when it asks
// for the release.
func (g *generated) useRegisters() {
	for i := range g.Ops {
		switch o := &g.Ops[i]; {
		case o.Outcome == history.Granted:
			g.Facts = append(g.Facts, record.Fact{At: o.Return, Key: o.Key, Kind: record.FactRead, Token: o.Token})
		case o.Kind == history.Release && o.Token != historytest.Nobodys:
			g.Facts = append(g.Facts, record.Fact{At: o.Call, Key: o.Key, Kind: record.FactWritten, Token: o.Token})
		}
	}
	slices.SortStableFunc(g.Facts, func(a, b record.Fact) int { return cmp.Compare(a.At, b.At) })
	value, highest := map[string]int{}, map[string]uint64{}
	for i := range g.Facts {
		f := &g.Facts[i]
		switch {
		case f.Token < highest[f.Key]:
			f.Kind = record.FactRefused
		case f.Kind == record.FactWritten:
			value[f.Key]++
		}
		highest[f.Key] = max(highest[f.Key], f.Token)
		f.Value = value[f.Key]
	}
}

// some returns a random place among n that is as wanted, or -1.
func (g *generated) some(n int, wanted func(i int) bool) int {
	first := g.rng.IntN(max(n, 1))
	for i := range n {
		if i = (first + i) % n; wanted(i) {
			return i
		}
	}
	return -1
}

// op returns a random request that is as wanted, or nil.
func (g *generated) op(wanted func(o *record.Op) bool) *record.Op {
	if i := g.some(len(g.Ops), func(i int) bool { return wanted(&g.Ops[i]) }); i >= 0 {
		return &g.Ops[i]
	}
	return nil
}

// after returns the next grant of the same key, or nil.
func (g *generated) after(grant *record.Op) *record.Op {
	var next *record.Op
	for i := range g.Ops {
		o := &g.Ops[i]
		if o.Outcome == history.Granted && o.Key == grant.Key && o.Token > grant.Token && (next == nil || o.Token < next.Token) {
			next = o
		}
	}
	return next
}

// grantOf returns the grant that a release or renewal is about, or nil.
func (g *generated) grantOf(o *record.Op) *record.Op {
	return g.op(func(a *record.Op) bool { return a.Outcome == history.Granted && a.Token == o.Token && a.Key == o.Key })
}

// releases returns how often the release of a token has been asked for.
func (g *generated) releases(token uint64) (n int) {
	for i := range g.Ops {
		if o := &g.Ops[i]; o.Kind == history.Release && o.Token == token {
			n++
		}
	}
	return n
}

// isQueuedBefore reports whether w is known to have been queued when o was sent.
func (g *generated) isQueuedBefore(w, o *record.Op) bool {
	return w.Outcome == history.Granted && o.Outcome == history.Granted && w.Key == o.Key && w.Token < o.Token &&
		slices.ContainsFunc(g.Ops, func(b record.Op) bool {
			return b.Token == historytest.Nobodys && b.Outcome == history.NotHeld && b.Conn == w.Conn &&
				b.Call > w.Call && b.Return < w.Return && b.Return < o.Call
		})
}

// isCalmAfter reports whether all is calm from t on for longer than Slack.
func (g *generated) isCalmAfter(t int64) bool {
	return slices.ContainsFunc(g.Events, func(e record.Event) bool { return e.From <= t && t+int64(slack) <= e.Until })
}

// violated returns which checks are, all others being ok.
func (g *generated) violated(t *testing.T, seed uint64) (checks []string) {
	verdicts, _ := checker.Judge(&g.Run, checker.Options{Slack: slack, Search: 20 * time.Second})
	for _, v := range verdicts {
		if v.Check == checker.Serves { // generated clients give up at random
			continue
		}
		switch v.Result {
		case record.Violated:
			checks = append(checks, v.Check)
		case record.Inconclusive, record.Vacuous:
			t.Errorf("-seed %d: %s is %s: %v", seed, v.Check, v.Result, v.Findings)
		}
	}
	return checks
}

// A right run passes; each mutation makes it wrong whatever the run is, and must
// be found every time, by the check that it names.
func TestMutatedRunsAreViolated(t *testing.T) {
	need.Slow(t)
	found := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+runs; seed++ {
		if checks := generate(seed).violated(t, seed); len(checks) > 0 {
			t.Fatalf("-seed %d: a right run violates %q", seed, checks)
		}
		for _, m := range mutations {
			g := generate(seed)
			if !m.do(g) {
				continue
			}
			if checks := g.violated(t, seed); slices.Contains(checks, m.check) {
				found[m.name]++
			} else {
				t.Errorf("-seed %d: %s: violates %q, want %q", seed, m.name, checks, m.check)
			}
		}
	}
	for _, m := range mutations {
		if found[m.name] < 3 {
			t.Errorf("-seed %d: %s: found in only %d of %d runs", *firstSeed, m.name, found[m.name], runs)
		}
	}
}
