package history_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"ticketing/test/kit/need"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

func TestRightStoriesOfSetsAreExplained(t *testing.T) {
	f := explained(t)
	f("a set, and then one of its keys", calm, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.3 2 b A/0/9   = T
		0.2 0.3 3 a+c A/0/9 = T
		0.4 0.5 1 a+b R/10  = R
		0.6 0.7 2 b A/0/9   = A 11`)
	f("a key that is free is reserved for a set that waits for another", calm, `
		0.0 0.1 1 b A/0/9   = A 10
		0.2 2.1 2 a+b A/5/9 = A 11
		0.4 0.5 3 a A/0/9   = T
		2.0 2.1 1 b R/10    = R`)
	f("a set that gave up may have reserved a key until then", calm, `
		0.0 0.1 1 b A/0/9   = A 10
		0.2 1.3 2 a+b A/1/9 = T
		0.4 0.5 3 a A/0/9   = T
		0.6 1.3 4 a A/5/9   = A 11`)
	f("two sets in the order of their tokens", calm, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 3.1 2 b+c A/9/9 = A 11
		0.3 4.1 3 a+c A/9/9 = A 12
		3.0 3.1 1 a+b R/10  = R
		4.0 4.1 2 b+c R/11  = R`)
	f("one key of a set is neither released nor kept", calm, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.3 1 a R/10    = mismatch
		0.2 0.3 1 a R/10    = N
		0.2 0.3 1 a K/10/9  = N
		0.2 0.3 1 a+c R/10  = mismatch
		0.4 0.5 2 a A/0/9   = T
		0.6 0.7 1 a+b R/10  = R`)
	f("an unanswered set explains a time-out", strict, `
		0.0 0.1 1 a+b A/0/9 = ?
		0.2 0.3 2 b A/0/9   = T`)
	f("a set waits behind another, of which one key is held", calm, `
		0.0 0.1 1 c A/0/99   = A 10
		0.2 9.2 2 b+c A/9/9  = T
		0.3 9.4 3 a+b A/10/9 = A 11
		0.4 0.5 3 z R/99     = N`)
	f("a set waits behind another that may have come first", calm, `
		0.0 0.1 1 c A/0/99   = A 10
		0.2 9.4 3 a+b A/10/9 = A 11
		0.3 9.3 2 b+c A/9/9  = T
		0.4 0.5 3 z R/99     = N`)
	f("somebody may hold a key of whom nobody knows", calm, `
		0.0 0.1 1 a A/0/99  = ?
		0.2 9.2 2 a+b A/9/9 = T
		0.3 0.4 2 z R/99    = N`)
	f("too many keys together are searched one by one", calm, `
		0.0 0.1 1 a+b+c+d+e A/0/9 = A 10
		0.2 0.3 2 e+f+g+h+i A/0/9 = T
		0.4 0.5 1 a+b+c+d+e R/10  = R
		0.6 0.7 2 e+f+g+h+i A/0/9 = A 11`)
}

// What a server does to sets when it is wrong, and the check that tells.
func TestWrongStoriesOfSetsAreViolations(t *testing.T) {
	f := func(name, check string, r history.Rules, story string) {
		t.Helper()
		got := history.Check(parseStory(t, story), r)
		if got.Verdict != history.Violated || got.Check != check {
			t.Errorf("%s: %v by %q: %s", name, got.Verdict, got.Check, got.Why)
		}
	}
	f("granted in part", history.Exclusion, strict, `
		0.0 0.1 1 b A/0/9   = A 10
		0.2 0.3 2 a+b A/0/9 = A 11`)
	f("one of its keys granted to another", history.Exclusion, strict, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.3 2 b+c A/0/9 = A 11`)
	f("a key is leaked by the release", history.Prompt, calm, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.3 1 a+b R/10  = R
		0.4 1.5 2 b A/1/9   = T`)
	f("a key is leaked by the release, and who asks does not wait", history.Linearizable, strict, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.3 1 a+b R/10  = R
		0.4 0.5 2 b A/0/9   = T`)
	f("all keys are leaked to a set", history.Linearizable, strict, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.3 1 a+b R/10  = R
		0.4 0.5 2 a+b A/0/9 = T`)
	f("a set is overtaken at the key that it has reserved", history.Fair, calm, `
		0.0 0.1 1 b A/0/9   = A 10
		0.2 2.1 2 a+b A/5/9 = A 12
		0.3 0.4 2 z R/99    = N
		0.5 0.6 3 a A/0/1   = A 11
		2.0 2.1 1 b R/10    = R`)
	f("two sets wait for each other", history.InTime, calm, `
		0.0 0.1 1 a+b A/0/1 = A 10
		0.2 9.0 2 a+b A/2/1 = ?
		0.3 9.0 3 a+b A/2/1 = ?`)
	f("two sets wait for each other until they give up", history.Prompt, calm, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 8.2 2 a+b A/8/9 = T
		0.3 0.4 2 z R/99    = N
		0.5 8.5 3 b+c A/8/9 = T
		0.6 0.7 3 z R/99    = N
		1.0 1.1 1 a+b R/10  = R`)
	f("a set waits for one that came later", history.Prompt, calm, `
		0.0 0.1 1 c A/0/99   = A 10
		0.2 9.4 3 a+b A/10/9 = A 11
		0.3 0.4 3 z R/99     = N
		0.5 8.6 2 b+c A/8/9  = T`)
	f("at no instant were both keys to be had", history.Linearizable, strict, `
		0.0 9.0 1 a+b A/9/1 = A 12
		0.1 0.2 2 b A/0/9   = A 11
		5.0 5.1 3 a A/0/9   = A 13
		6.0 6.1 2 b R/11    = R`)
	f("the release of a set that was released", history.Linearizable, strict, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.3 1 a+b R/10  = R
		0.4 0.5 1 a+b R/10  = R`)
	f("a token that was granted to another set", history.Tokens, strict, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.3 2 c+d A/0/9 = A 10`)
	f("a wait that ends early by more than it may", history.Answers, strict, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 0.9 2 a+b A/1/9 = T`)
}

func TestAWaitMayEndEarlyByAsMuchAsIsSaid(t *testing.T) {
	ops := parseStory(t, `
		0.0 0.1 1 a+b A/0/9 = A 10
		0.2 1.1 2 a+b A/1/9 = T`)
	if got := history.Check(ops, calm); got.Verdict != history.Violated || got.Check != history.Answers {
		t.Errorf("%+v", got)
	}
	ops[1].Early = historytest.Second / 10
	if got := history.Check(ops, calm); got.Verdict != history.Explained {
		t.Errorf("%+v", got)
	}
}

func TestWhatARightServerAnswersToSetsIsExplained(t *testing.T) {
	need.Slow(t)
	granted, mismatched := 0, 0
	for seed := *firstSeed; seed < *firstSeed+60; seed++ {
		lazy := seed%2 == 0
		ops := historytest.GenerateSets(rand.New(rand.NewPCG(seed, 2)), lazy)
		rules := generatedRules(lazy)
		rules.Search = 20 * time.Second
		if f := history.Check(ops, rules); f.Verdict != history.Explained {
			t.Errorf("-seed %d: %v by %q: keys %q: %s", seed, f.Verdict, f.Check, f.Key, f.Why)
		}
		for i := range ops {
			if ops[i].Set != nil && ops[i].Outcome == history.Granted {
				granted++
			}
			if ops[i].Outcome == history.Mismatched {
				mismatched++
			}
		}
	}
	if granted < 60*8 || mismatched < 60 {
		t.Errorf("-seed %d: only %d sets granted and %d mismatches in 60 histories", *firstSeed, granted, mismatched)
	}
}

// Each way of falsifying a right history of sets must be noticed nearly always.
func TestFalsifiedHistoriesOfSetsAreRefused(t *testing.T) {
	need.Slow(t)
	f := func(name string, atLeast int, falsify func(o *history.Op) bool) {
		t.Helper()
		tried, caught := 0, 0
		for seed := *firstSeed; seed < *firstSeed+40; seed++ {
			rng := rand.New(rand.NewPCG(seed, 2))
			ops := historytest.GenerateSets(rng, false)
			o := pick(ops, rng, func(o *history.Op) bool { return o.Set != nil && o.Outcome != history.Unknown })
			for o != nil && !falsify(o) {
				o = pick(ops, rng, func(o *history.Op) bool { return o.Set != nil && o.Outcome != history.Unknown })
			}
			tried++
			rules := generatedRules(false)
			rules.Search = 20 * time.Second
			if history.Check(ops, rules).Verdict == history.Violated {
				caught++
			}
		}
		if caught*100 < atLeast*tried {
			t.Errorf("-seed %d: %s: %d of %d noticed, want %d %%", *firstSeed, name, caught, tried, atLeast)
		}
	}
	f("a set granted with keys that it did not ask for", 60, func(o *history.Op) bool {
		all := []string{"0", "1", "2", "3"}
		granted := o.Outcome == history.Granted
		if granted {
			o.Set = all
		}
		return granted
	})
	f("a release that freed nothing", 70, func(o *history.Op) bool {
		released := o.Outcome == history.Released
		if released {
			o.Outcome = history.NotHeld
		}
		return released
	})
	f("a token too high", 80, func(o *history.Op) bool {
		granted := o.Outcome == history.Granted
		if granted {
			o.Token += 20
		}
		return granted
	})
}

// The order of the keys of a group plays no part.
func TestSetsAreJudgedTheSameInAnyOrderOfTheirHistory(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+10; seed++ {
		rng := rand.New(rand.NewPCG(seed, 2))
		ops := historytest.GenerateSets(rng, false)
		if o := pick(ops, rng, outcome(history.Released)); o != nil && seed%2 == 0 {
			o.Outcome = history.NotHeld
		}
		rules := generatedRules(false)
		before := history.Check(ops, rules).Verdict
		shuffled := slices.Clone(ops)
		rng.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
		if after := history.Check(shuffled, rules).Verdict; after != before {
			t.Errorf("-seed %d: %v, and %v of the same in another order", seed, before, after)
		}
	}
}
