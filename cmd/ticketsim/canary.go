package main

import (
	_ "embed"
	"fmt"
	"io"
	"strings"

	"ticketing/planted"
	"ticketing/test/sim"
)

//go:embed canaries.txt
var canaryTable string

// canary is a planted bug, the check that must catch it, and a seed with which it did.
type canary struct {
	bug   string
	seed  uint64
	check sim.Check
}

func canaries() (list []canary) {
	for line := range strings.Lines(canaryTable) {
		if line == "\n" || line[0] == '#' {
			continue
		}
		var c canary
		if _, err := fmt.Sscan(line, &c.bug, &c.seed, &c.check); err != nil {
			panic(fmt.Sprintf("BUG: canaries.txt: %q: %v", line, err))
		}
		list = append(list, c)
	}
	return list
}

func (c canary) needsWalk() bool { return strings.HasPrefix(string(c.check), "TestWalk") }

// catchAll enables each planted bug in turn, and fails unless all are caught.
func catchAll(f *flags, stdout io.Writer) int {
	tried, missed := 0, 0
	for _, c := range canaries() {
		switch {
		case f.Bug != "" && f.Bug != c.bug:
		case f.Bug == "" && c.needsWalk():
			fmt.Fprintf(stdout, "%-24s not tried: make sim-canary runs consensus.%s for it\n", c.bug, c.check)
		default:
			planted.Plant(c.bug)
			text, caught := c.hunt(sim.Run(c.seed, sim.Options{}), func(each func(sim.Result) bool) { search(f, each) })
			fmt.Fprintf(stdout, "%-24s %s\n", c.bug, text)
			if tried++; !caught {
				missed++
			}
		}
	}
	if missed > 0 {
		fmt.Fprintf(stdout, "%d of %d bugs were not caught\n", missed, tried)
		return exitUnsafe
	}
	fmt.Fprintf(stdout, "all %d bugs were caught\n", tried)
	return exitFine
}

// hunt judges the run of the recorded seed, and searches on only if that misses the
// bug. A crash or the failure of another check is a miss.
func (c canary) hunt(recorded sim.Result, search func(each func(sim.Result) bool)) (text string, caught bool) {
	runs := 0
	missed := func(r sim.Result) bool {
		runs++
		if caught = r.Failed() && r.Failure.Check == c.check; caught {
			text = fmt.Sprintf("caught by %s, seed %d: %.100s", c.check, r.Seed, r.Failure.Summary)
		} else if r.Failed() {
			text = fmt.Sprintf("; seed %d failed otherwise: %v", r.Seed, r.Failure)
		}
		return !caught
	}
	if !missed(recorded) {
		return text, true
	}
	if search(missed); caught {
		return fmt.Sprintf("%s (recorded seed %d missed it: update canaries.txt)", text, c.seed), true
	}
	return fmt.Sprintf("NOT CAUGHT by %s in %d runs%s", c.check, runs, text), false
}
