package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"ticketing/test/model/mutation"
	"ticketing/test/model/mutation/active"
	"ticketing/test/model/sim"
)

// productBugs leaves out the mutations of the reference model.
func productBugs() []mutation.Bug {
	return slices.DeleteFunc(mutation.Bugs(), func(b mutation.Bug) bool { return strings.HasPrefix(b.Name, "model-") })
}

// needsTest reports whether a test catches b, because random runs rarely do.
func needsTest(b mutation.Bug) bool { return strings.HasPrefix(b.Check, "Test") }

// catchAll enables each bug in turn, and fails unless all are caught.
func catchAll(f *flags, stdout, stderr io.Writer) int {
	tried, missed := 0, 0
	for _, b := range productBugs() {
		switch {
		case f.Bug != "" && f.Bug != b.Name:
		case f.Bug == "" && needsTest(b):
			fmt.Fprintf(stdout, "%-30s not tried: make sim-canary runs %s for it\n", b.Name, b.Check)
		default:
			active.Bug, f.Load, f.GoBack = b.Name, sim.Check(b.Check).NeedsLoad(), b.GoBack
			text, seed, caught := hunt(b, sim.Run(b.Seed, f.options()), func(each func(sim.Result) bool) { search(f, each) })
			fmt.Fprintf(stdout, "%-30s %s\n", b.Name, text)
			if tried++; !caught {
				missed++
			} else if f.Record && seed != b.Seed {
				if err := b.Record("test/model/mutation", seed); err != nil {
					fmt.Fprintln(stderr, "ticketsim: --record must run at the top of the source tree:", err)
					return exitUsage
				}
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
func hunt(b mutation.Bug, recorded sim.Result, search func(each func(sim.Result) bool)) (text string, seed uint64, caught bool) {
	runs := 0
	missed := func(r sim.Result) bool {
		runs, seed = runs+1, r.Seed
		if caught = r.Failed() && r.Failure.Check == sim.Check(b.Check); caught {
			text = fmt.Sprintf("caught by %s, seed %d: %.100s", b.Check, r.Seed, r.Failure.Summary)
		} else if r.Failed() {
			text = fmt.Sprintf("; seed %d failed otherwise: %v", r.Seed, r.Failure)
		}
		return !caught
	}
	if !missed(recorded) {
		return text, seed, true
	}
	if search(missed); caught {
		return fmt.Sprintf("%s (recorded seed %d missed it; make sim-canary RECORD=1 replaces it)", text, b.Seed), seed, true
	}
	return fmt.Sprintf("NOT CAUGHT by %s in %d runs%s", b.Check, runs, text), 0, false
}
