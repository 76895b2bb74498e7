package history_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"ticketing/test/kit/need"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

// What is left out of the search for being right in every explanation of the others
// changes no verdict, in histories whose time-outs came at other times, and of which
// less is known.
func TestWhatIsLeftOutOfTheSearchChangesNoVerdict(t *testing.T) {
	need.Slow(t)
	verdicts := map[porcupine.CheckResult]int{}
	for seed := *firstSeed; seed < *firstSeed+400; seed++ {
		rng := rand.New(rand.NewPCG(seed, 1))
		rules := generatedRules(seed%2 == 0)
		rules.Search = 2 * time.Second
		var ops []history.Op
		ops, rules.Calm = historytest.GenerateStalled(rng, rules.TakeOverExpired)
		ops = loosen(misplace(ops, rng), rng)
		ops = append(ops, inspectsAround(ops[rng.IntN(len(ops))], rng)...)
		for _, e := range history.Explain(ops, rules) {
			// Either search can run out of time on a busy machine. The counts below show that most did not.
			if e.Whole == porcupine.Unknown || e.Pruned == porcupine.Unknown {
				continue
			}
			if verdicts[e.Whole]++; e.Pruned != e.Whole {
				t.Errorf("-seed %d: %v, and of the whole %v", seed, e.Pruned, e.Whole)
			}
		}
	}
	if verdicts[porcupine.Ok] < 100 || verdicts[porcupine.Illegal] < 50 {
		t.Errorf("-seed %d: %v are too few", *firstSeed, verdicts)
	}
}

// A stall answers a crowd all at once. The search must not try each subset of that crowd
// before it finds that it began with a wrong guess, or that there is no explanation.
func TestACrowdWithOneAnswerGetsAVerdict(t *testing.T) {
	for _, keys := range []string{"k", "j+k"} {
		for _, request := range []string{"I = I 1", "I = I 0", "A/0/2 = T"} {
			story := fmt.Sprintf("0.0 0.1 1 %s A/0/9 = A 10\n 0.2 2.0 1 %[1]s R/10 = R\n", keys)
			for i := range 60 {
				story += fmt.Sprintf("1.%02d 2.0%d %d k %s\n", i, i%6, 2+i%6, request)
			}
			for last, want := range map[string]history.Verdict{"I 0": history.Explained, "I 1": history.Violated} {
				if got := history.Check(parseStory(t, story+"3.0 3.1 1 k I = "+last), history.Rules{Search: time.Minute}); got.Verdict != want {
					t.Errorf("%s with a crowd of %q, and then %q: %v: %s", keys, request, last, got.Verdict, got.Why)
				}
			}
		}
	}
}

func TestAnAnswerImpliesNothingAboutOtherKeys(t *testing.T) {
	// Sets have joined the keys a, b and c, of which only b is held.
	const joined = `0.0 0.1 1 a+b+c A/0/9 = A 10
		0.2 0.3 1 a+b+c R/10 = R
		0.4 2.0 1 b A/0/9 = A 11
		`
	for right, wrong := range map[string]string{
		"1.2 1.3 2 b I = I 1":     "1.0 1.5 3 a I = I 1",
		"1.2 1.3 2 a+b A/0/9 = T": "1.0 1.5 3 a+c A/0/9 = T",
	} {
		if found := history.Search(parseStory(t, joined+right), strict); len(found) != 0 {
			t.Errorf("%s: %v", right, found)
		}
		if found := history.Search(parseStory(t, joined+right+"\n"+wrong), strict); len(found) != 1 || found[0].Verdict != history.Violated {
			t.Errorf("%s around %s: %v", wrong, right, found)
		}
	}
}

// inspectsAround returns a few inspects that overlap the answer to o. Their own answers are guesses.
func inspectsAround(o history.Op, rng *rand.Rand) (inspects []history.Op) {
	for range 4 {
		inspects = append(inspects, history.Op{
			Kind: history.Inspect, Key: o.Keys()[0], Outcome: history.Inspected, Holders: rng.IntN(2),
			Call: max(0, o.Return-rng.Int64N(2*historytest.Second)), Return: o.Return + rng.Int64N(2*historytest.Second),
		})
	}
	return inspects
}

// misplace moves some time-outs to other times, shorter or longer ones. It forgets
// the unanswered acquires, any of which would explain a time-out.
func misplace(ops []history.Op, rng *rand.Rand) []history.Op {
	for i := range ops {
		if o := &ops[i]; o.Outcome == history.TimedOut && rng.IntN(2) == 0 {
			o.Call = max(0, o.Call+rng.Int64N(4*historytest.Second)-2*historytest.Second)
			o.Return = o.Call + rng.Int64N(1+rng.Int64N(2*historytest.Second))
		}
	}
	return slices.DeleteFunc(ops, func(o history.Op) bool { return o.Outcome == history.Unknown && o.Kind == history.Acquire })
}

// loosen lets some grants be asked for earlier and answered later, so that more can
// have happened.
func loosen(ops []history.Op, rng *rand.Rand) []history.Op {
	for i := range ops {
		if o := &ops[i]; o.Outcome == history.Granted && rng.IntN(2) == 0 {
			o.Call = max(0, o.Call-rng.Int64N(2*historytest.Second))
			o.Return += rng.Int64N(2 * historytest.Second)
		}
	}
	return ops
}
