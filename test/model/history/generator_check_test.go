package history_test

import (
	"flag"
	"math/rand/v2"
	"testing"
	"time"

	"ticketing/test/kit/need"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

var firstSeed = flag.Uint64("seed", 1, "seed of the first random history")

func generatedRules(lazy bool) history.Rules {
	return history.Rules{TakeOverExpired: lazy, Calm: always, Slack: 200 * time.Millisecond}
}

func TestWhatARightServerAnswersIsExplained(t *testing.T) {
	granted, unknown := 0, 0
	for seed := *firstSeed; seed < *firstSeed+60; seed++ {
		lazy := seed%2 == 0
		ops := historytest.Generate(rand.New(rand.NewPCG(seed, 0)), lazy)
		if f := history.Check(ops, generatedRules(lazy)); f.Verdict != history.Explained {
			t.Errorf("-seed %d: %v: key %q: %s", seed, f.Verdict, f.Key, f.Why)
		}
		for i := range ops {
			switch ops[i].Outcome {
			case history.Granted:
				granted++
			case history.Unknown:
				unknown++
			}
		}
	}
	if granted < 60*20 || unknown < 60*3 {
		t.Errorf("-seed %d: only %d grants and %d unknown outcomes in 60 histories", *firstSeed, granted, unknown)
	}
}

// With times that are not calm in between, and leases and waits across them.
func TestWhatARightServerAnswersBetweenStallsIsExplained(t *testing.T) {
	need.Slow(t)
	late := 0
	for seed := *firstSeed; seed < *firstSeed+60; seed++ {
		rules := generatedRules(seed%2 == 0)
		var ops []history.Op
		ops, rules.Calm = historytest.GenerateStalled(rand.New(rand.NewPCG(seed, 0)), rules.TakeOverExpired)
		if f := history.Check(ops, rules); f.Verdict != history.Explained {
			t.Errorf("-seed %d: %v: key %q: %s", seed, f.Verdict, f.Key, f.Why)
		}
		if rules.Calm = always; len(history.Cheap(ops, rules)) > 0 {
			late++
		}
	}
	if late < 50 {
		t.Errorf("-seed %d: only %d of 60 histories are late by the rules of a calm one", *firstSeed, late)
	}
}

// pick returns some operation that is as wanted, or nil.
func pick(ops []history.Op, rng *rand.Rand, is func(*history.Op) bool) *history.Op {
	for range 10 * len(ops) {
		if o := &ops[rng.IntN(len(ops))]; is(o) {
			return o
		}
	}
	return nil
}

func outcome(want history.Outcome) func(*history.Op) bool {
	return func(o *history.Op) bool { return o.Outcome == want }
}

// Each way of falsifying a right history must be noticed nearly always. Where
// it is not, the false history happens to be right too.
func TestFalsifiedHistoriesAreRefused(t *testing.T) {
	need.Slow(t)
	f := func(name string, atLeast int, falsify func(ops []history.Op, rng *rand.Rand) bool) {
		t.Helper()
		tried, caught := 0, 0
		for seed := *firstSeed; seed < *firstSeed+40; seed++ {
			rng := rand.New(rand.NewPCG(seed, 0))
			ops := historytest.Generate(rng, false)
			if !falsify(ops, rng) {
				continue
			}
			tried++
			if history.Check(ops, generatedRules(false)).Verdict == history.Violated {
				caught++
			}
		}
		if tried < 20 || caught*100 < atLeast*tried {
			t.Errorf("-seed %d: %s: %d of %d noticed, want %d %%", *firstSeed, name, caught, tried, atLeast)
		}
	}
	f("a release that freed nothing", 80, func(ops []history.Op, rng *rand.Rand) bool {
		o := pick(ops, rng, outcome(history.Released))
		if o != nil {
			o.Outcome = history.NotHeld
		}
		return o != nil
	})
	f("a token too high", 90, func(ops []history.Op, rng *rand.Rand) bool {
		o := pick(ops, rng, outcome(history.Granted))
		if o != nil {
			o.Token += 20
		}
		return o != nil
	})
	f("a grant in place of a time-out", 90, func(ops []history.Op, rng *rand.Rand) bool {
		o := pick(ops, rng, func(o *history.Op) bool { return o.Outcome == history.TimedOut && o.Wait == 0 })
		if o != nil {
			before := uint64(0)
			for i := range ops {
				if ops[i].Outcome == history.Granted && ops[i].Return <= o.Call {
					before = max(before, ops[i].Token)
				}
			}
			// Tokens go in steps of one: make room for one more.
			for i := range ops {
				ops[i].Token *= 2
			}
			o.Outcome, o.Token = history.Granted, 2*before+1
		}
		return o != nil
	})
	f("a release later than it was", 70, func(ops []history.Op, rng *rand.Rand) bool {
		o := pick(ops, rng, outcome(history.Released))
		if o != nil {
			o.Call, o.Return = o.Call+historytest.Second, o.Return+historytest.Second
		}
		return o != nil
	})
	f("a lease longer than was asked for", 20, func(ops []history.Op, rng *rand.Rand) bool {
		o := pick(ops, rng, outcome(history.Granted))
		if o != nil {
			o.Lease += 10
		}
		return o != nil
	})
}

// timedOutCrowd is 60 acquires that time out at about the same time. The search leaves out a
// time-out that encloses another, so these are staggered.
func timedOutCrowd(call, answer int64) (ops []history.Op) {
	for i := range int64(60) {
		ops = append(ops, history.Op{Conn: 3 + int(i), Kind: history.Acquire, Key: "k", Lease: 1, Call: call + i, Return: answer + i, Outcome: history.TimedOut})
	}
	return ops
}

// A search that has too much to do says so.
func TestASearchThatIsCutShortIsInconclusive(t *testing.T) {
	ops := []history.Op{{Conn: 1, Kind: history.Acquire, Key: "k", Lease: 1, Return: 1, Outcome: history.Granted, Token: 7}}
	ops = append(ops, timedOutCrowd(2*historytest.Second, 10*historytest.Second)...) // the key may be free by then, or not
	// Released twice: refuted only by trying every order of the others.
	for range 2 {
		ops = append(ops, history.Op{Conn: 1, Kind: history.Release, Key: "k", Token: 7, Call: 5 * historytest.Second, Return: 6 * historytest.Second, Outcome: history.Released})
	}
	f := history.Check(ops, history.Rules{Search: 30 * time.Millisecond})
	if f.Verdict != history.Inconclusive {
		t.Errorf("got %v (%s), want inconclusive", f.Verdict, f.Why)
	}
	for v, want := range map[history.Verdict]string{history.Explained: "explained", history.Violated: "violated", history.Inconclusive: "inconclusive"} {
		if v.String() != want {
			t.Errorf("%d is called %q", v, v)
		}
	}
}

// A holder that releases after its lease, while many wait: whoever gets the key
// next gets it by the release, which the search must not have to find out.
func TestALateReleaseCostsNoSearch(t *testing.T) {
	ops := []history.Op{
		{Conn: 1, Kind: history.Acquire, Key: "k", Lease: 1, Return: 1, Outcome: history.Granted, Token: 7},
		{Conn: 2, Kind: history.Acquire, Key: "k", Wait: 60, Lease: 60, Call: 2, Return: 9 * historytest.Second, Outcome: history.Granted, Token: 8},
	}
	ops = append(ops, timedOutCrowd(3, 9*historytest.Second)...)
	ops = append(ops, history.Op{Conn: 1, Kind: history.Release, Key: "k", Token: 7, Call: 8 * historytest.Second, Return: 9 * historytest.Second, Outcome: history.Released})
	if f := history.Check(ops, history.Rules{Search: 10 * time.Second}); f.Verdict != history.Explained {
		t.Errorf("got %v (%s)", f.Verdict, f.Why)
	}
}

// Who timed out beside a holder takes no part in the search.
func TestACrowdBesideAHolderCostsNoSearch(t *testing.T) {
	crowdCostsNoSearch(t, history.Op{Lease: 60, Return: 1}, 6*historytest.Second)
}

// Who timed out across a grant to another takes no part in the search either, though
// the key may be free whenever a time is named.
func TestACrowdAcrossAGrantCostsNoSearch(t *testing.T) {
	crowdCostsNoSearch(t, history.Op{Lease: 1, Call: 5 * historytest.Second, Return: 7 * historytest.Second}, 9*historytest.Second)
}

// crowdCostsNoSearch has many time out beside a grant, whose holder releases twice,
// which is found out at once.
func crowdCostsNoSearch(t *testing.T, grant history.Op, released int64) {
	t.Helper()
	grant.Conn, grant.Kind, grant.Key, grant.Outcome, grant.Token = 1, history.Acquire, "k", history.Granted, 7
	ops := append([]history.Op{grant}, timedOutCrowd(2*historytest.Second, 10*historytest.Second)...)
	for range 2 {
		ops = append(ops, history.Op{
			Conn: 1, Kind: history.Release, Key: "k", Token: 7,
			Call: 5 * historytest.Second, Return: released, Outcome: history.Released,
		})
	}
	if f := history.Check(ops, history.Rules{Search: 10 * time.Second}); f.Verdict != history.Violated {
		t.Errorf("got %v (%s), want violated", f.Verdict, f.Why)
	}
}
