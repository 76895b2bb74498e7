package main

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"ticketing/planted"
	"ticketing/test/sim"
)

// catchesWanted is how often a bug is caught before the next one is tried.
const catchesWanted = 3

// caught is how one bug fared.
type caught struct {
	name  string
	runs  int
	in    int    // runs that caught it
	first uint64 // seed of the first of those
	by    string // its failure message
	took  time.Duration
}

// canaries enables each planted bug in turn, and fails unless all are caught.
func canaries(f *flags, stdout io.Writer) int {
	missed := 0
	for _, name := range planted.Names() {
		c := hunt(name, f)
		if c.in == 0 {
			missed++
			fmt.Fprintf(stdout, "%-24s NOT CAUGHT in %d seeds, %.0f s\n", c.name, c.runs, c.took.Seconds())
			continue
		}
		fmt.Fprintf(stdout, "%-24s caught in %d of %3d seeds, %2.0f s; seed %d: %.90s\n", c.name, c.in, c.runs, c.took.Seconds(), c.first, c.by)
	}
	if missed > 0 {
		fmt.Fprintf(stdout, "%d of %d bugs were not caught\n", missed, len(planted.Names()))
		return exitUnsafe
	}
	fmt.Fprintf(stdout, "all %d bugs were caught\n", len(planted.Names()))
	return exitFine
}

// hunt runs simulations with a bug until enough of them have violated safety or
// stopped making progress. An inconclusive run does not count.
func hunt(name string, f *flags) caught {
	planted.Plant(name)
	c := caught{name: name}
	began := time.Now()
	sim.Many(f.Seed, f.Seeds, f.For, func(uint64) sim.Options { return sim.Options{} }, func(r sim.Result) bool {
		c.runs++
		said := cmp.Or(r.Violation, r.Stuck)
		if said == "" {
			return true
		}
		if c.in == 0 {
			c.first, c.by = r.Seed, said
		}
		c.in++
		return c.in < catchesWanted
	})
	c.took = time.Since(began)
	return c
}
