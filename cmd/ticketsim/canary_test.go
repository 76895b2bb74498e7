package main

import (
	"slices"
	"testing"

	"ticketing/test/model/mutation"
	"ticketing/test/model/sim"
)

func TestEveryBugNamesItsCheck(t *testing.T) {
	for _, b := range productBugs() {
		if !needsTest(b) && !slices.Contains(sim.Checks, sim.Check(b.Check)) {
			t.Errorf("%s: unknown check %q", b.Name, b.Check)
		}
	}
}

func TestOnlyTheNamedCheckCatches(t *testing.T) {
	failed := func(check sim.Check) sim.Result { return sim.Result{Failure: &sim.Failure{Check: check}} }
	for _, c := range []struct {
		runs   []sim.Result
		caught bool
		used   int
	}{
		{[]sim.Result{failed("answers"), {}}, true, 1},
		{[]sim.Result{failed("crash"), {}, failed("answers"), {}}, true, 3},
		{[]sim.Result{{}, failed("crash"), failed("assertion in f"), failed("digests")}, false, 4},
	} {
		used := 1
		text, _, caught := hunt(mutation.Bug{Check: "answers"}, c.runs[0], func(each func(sim.Result) bool) {
			for more := true; more && used < len(c.runs); used++ {
				more = each(c.runs[used])
			}
		})
		if caught != c.caught || used != c.used {
			t.Errorf("after %d runs: %s; want caught=%v after %d", used, text, c.caught, c.used)
		}
	}
}
