package main

import (
	"slices"
	"testing"

	"ticketing/planted"
	"ticketing/test/sim"
)

func TestEveryBugNamesItsCheck(t *testing.T) {
	var bugs []string
	for _, c := range canaries() {
		bugs = append(bugs, c.bug)
		if !c.needsWalk() && !slices.Contains(sim.Checks, c.check) {
			t.Errorf("%s: %q is no check", c.bug, c.check)
		}
	}
	slices.Sort(bugs)
	if want := slices.Sorted(slices.Values(planted.Names())); !slices.Equal(bugs, want) {
		t.Errorf("canaries.txt has\n%v, want\n%v", bugs, want)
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
		text, caught := canary{check: "answers"}.hunt(c.runs[0], func(each func(sim.Result) bool) {
			for more := true; more && used < len(c.runs); used++ {
				more = each(c.runs[used])
			}
		})
		if caught != c.caught || used != c.used {
			t.Errorf("after %d runs: %s; want caught=%v after %d", used, text, c.caught, c.used)
		}
	}
}
