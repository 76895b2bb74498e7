package history_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"ticketing/test/history"
	"ticketing/test/history/historytest"
)

// What is left out of the search for being right in every explanation of the others
// changes no verdict, in histories whose time-outs came at other times, and of which
// less is known.
func TestWhatIsLeftOutOfTheSearchChangesNoVerdict(t *testing.T) {
	verdicts := map[porcupine.CheckResult]int{}
	for seed := *firstSeed; seed < *firstSeed+400; seed++ {
		rng := rand.New(rand.NewPCG(seed, 1))
		rules := generatedRules(seed%2 == 0)
		rules.Search = 200 * time.Millisecond
		var ops []history.Op
		ops, rules.Calm = historytest.GenerateStalled(rng, rules.TakeOverExpired)
		ops = loosen(misplace(ops, rng), rng)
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
