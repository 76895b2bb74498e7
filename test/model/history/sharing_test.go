package history_test

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

func TestRightStoriesOfSharing(t *testing.T) {
	f := explained(t)
	f("a semaphore of two", calm, `
		0.0 0.1 1 k Q/0/9/2/1/0 = A 10 0
		0.2 0.3 2 k Q/0/9/3/2/0 = A 11 1
		0.4 0.5 3 k Q/0/9/3/3/0 = T
		0.6 1.1 4 k Q/5/9/2/4/0 = A 12 0
		1.0 1.1 1 k R/10        = R`)
	f("a waiting writer keeps new readers out", calm, `
		0.0 0.1 1 k Q/0/9/0/1/0 = A 10
		0.2 2.3 2 k A/2/9       = T
		0.4 0.5 3 k Q/0/9/0/3/0 = T`)
	f("a lease of milliseconds", calm, `
		0.0 0.1 1 k Q/0/0.25/1/1/0 = A 10
		0.2 0.3 2 k A/1/9          = A 11`)
	f("a set is renewed and released by its first key", calm, `
		0.0 0.1 1 a+b Q/0/1/1/1/0 = A 10
		0.5 0.6 1 a P/10/8.5      = K
		3.0 3.1 2 b A/0/9         = T
		4.0 4.1 1 a R/10          = R
		4.2 4.3 2 b A/0/9         = A 11`)
	f("a repeat replaces a grant past the queue", strict, `
		0.0 0.7 1 k Q/1/9/1/1/0 = A 10
		0.2 2.3 2 k A/2/9       = T
		0.3 0.4 2 z R/99        = N
		0.6 0.7 3 k Q/0/9/1/1/1 = A 11`)
	f("an owner gets its place back", strict, `
		0.0 0.1 1 k A/0/1 = A 10
		0.2 0.3 2 k A/9/9 = M
		0.4 2.5 3 k A/2/9 = T
		0.5 0.6 3 z R/99  = N
		0.7 1.1 2 k A/9/9 = A 11`)
	f("withdrawals end a wait and a grant", calm, `
		0.0 0.1 1 k Q/0/9/1/1/0 = A 10
		0.2 0.5 2 k Q/9/9/1/2/0 = T
		0.4 0.5 2 k W/2         = W
		0.6 0.7 1 k W/1         = W
		0.8 0.9 3 k A/0/9       = A 11`)
}

func TestWrongStoriesOfSharing(t *testing.T) {
	const (
		semaphore = "0.0 0.1 1 k Q/0/9/2/1/0 = A 10 0\n"
		full      = semaphore + "0.0 0.1 2 k Q/0/9/3/2/0 = A 11 1\n"
		reader    = "0.0 0.1 1 k Q/0/9/0/1/0 = A 10\n"
		lock      = "0.0 0.1 1 k Q/0/2.5/1/1/1 = A 10\n"
		set       = "0.0 0.1 1 a+b Q/0/2/1/1/0 = A 10\n"
		writer    = "0.2 5.3 2 k A/5/9 = T\n 0.3 0.4 2 z R/99 = N\n"
	)
	for _, c := range []struct{ name, check, story string }{
		{"a holder's limit is exceeded", history.Exclusion, full + "1 1.1 3 k Q/0/9/3/3/0 = A 12 2"},
		{"a writer beside a reader", history.Exclusion, reader + "1 1.1 2 k A/0/9 = A 11"},
		{"a reader beside a writer", history.Exclusion, lock + "1 1.1 2 k Q/0/9/0/2/0 = A 11"},
		{"a writer beside a reader that releases late", history.Exclusion, reader + "9 9.1 2 k A/0/9 = A 11\n 9.15 9.2 1 k R/10 = R"},
		{"one place twice", history.Exclusion, semaphore + "1 1.1 2 k Q/0/9/2/2/0 = A 11 0"},
		{"a place beyond the limit", history.Answers, "0 0.1 1 k Q/0/9/2/1/0 = A 10 2"},
		{"no place", history.Answers, "0 0.1 1 k Q/0/9/2/1/0 = A 10"},
		{"a place for a reader", history.Answers, "0 0.1 1 k Q/0/9/0/1/0 = A 10 0"},
		{"a time-out despite room", history.Answers, semaphore + "1 1.1 2 k Q/0/9/2/2/0 = T"},
		{"a free place is not handed on", history.Prompt, full + "1 5 3 k Q/9/9/2/3/0 = A 12 0\n 2 2.1 1 k R/10 = R"},
		{"a reader passes a writer", history.Fair, reader + writer + "1 1.1 3 k Q/0/9/0/3/0 = A 11"},
		{"a repeat gains a better place", history.Fair, reader + writer + "0.5 0.6 3 k Q/9/9/0/3/0 = ?\n 1 1.1 4 k Q/9/9/0/3/1 = A 11"},
		{"one release ends two holders", history.Linearizable, full + "1 1.1 2 k R/11 = R\n 2 2.1 1 k R/10 = N"},
		{"a reader is released twice", history.Linearizable, reader + "1 1.1 1 k R/10 = R\n 2 2.1 1 k R/10 = R"},
		{"a wrong token releases a reader", history.Linearizable, reader + "1 1.1 1 k R/9 = R"},
		{"a lease is rounded down", history.Exclusion, lock + "2.2 2.3 2 k A/0/9 = A 11"},
		{"a wait is rounded down", history.Answers, lock + "1 1.1 2 k Q/0.5/9/1/2/0 = T"},
		{"a late packet replaces a grant", history.Exclusion, lock + "0 0.1 2 k Q/0/9/1/1/0 = A 11"},
		{"a withdrawal ends another request", history.Exclusion, lock + "1 1.1 2 k W/2 = W\n 2 2.1 2 k A/0/9 = A 11"},
		{"a withdrawn grant stays", history.Linearizable, lock + "1 1.1 1 k W/1 = W\n 2 2.1 2 k A/0/9 = T"},
		{"only one key of a set is renewed", history.Exclusion, set + "1 1.1 1 a P/10/9 = K\n 3 3.1 2 b A/0/9 = A 11"},
		{"a set is renewed by its second key", history.Answers, set + "1 1.1 1 b P/10/9 = K"},
		{"a set is not renewed by its first key", history.Linearizable, set + "1 1.1 1 a P/10/9 = N"},
	} {
		if got := history.Check(parseStory(t, c.story), calm); got.Verdict != history.Violated || got.Check != c.check {
			t.Errorf("%s: %v by %q: %s", c.name, got.Verdict, got.Check, got.Why)
		}
	}
}

func TestWhatARightServerSharesIsExplained(t *testing.T) {
	need.Slow(t)
	rarelyShared := append(slices.Repeat([]int{1}, 30), 2)
	mixes := [][]int{{1}, {2}, {history.Shared}, {history.Shared, 1, 2, 3}, rarelyShared}
	for i := range need.SizeUnlessShort(60, 1000) {
		seed := *firstSeed + uint64(i)
		rules := generatedRules(seed%2 == 0)
		ops := historytest.GenerateSharing(rand.New(rand.NewPCG(seed, 0)), rules.TakeOverExpired, mixes[seed%5]...)
		before := slices.Clone(ops)
		if f := history.Check(ops, rules); f.Verdict != history.Explained {
			t.Errorf("-seed %d: %v: key %q: %s", seed, f.Verdict, f.Key, f.Why)
		}
		if !reflect.DeepEqual(ops, before) {
			t.Fatalf("-seed %d: the history was changed", seed)
		}
	}
}

func TestAServerThatMisreadsLimitsIsNoticed(t *testing.T) {
	need.Slow(t)
	for applied, asked := range map[int]int{history.Shared: 1, 1: history.Shared, 2: 4} {
		noticed := 0
		for seed := range uint64(20) {
			ops := historytest.GenerateSharing(rand.New(rand.NewPCG(seed, 0)), false, applied)
			for i := range ops {
				if ops[i].Limit == applied {
					ops[i].Limit = asked
				}
			}
			if history.Check(ops, generatedRules(false)).Verdict == history.Violated {
				noticed++
			}
		}
		if noticed < 10 {
			t.Errorf("limit %d in place of %d: noticed in %d of 20 histories", applied, asked, noticed)
		}
	}
}
