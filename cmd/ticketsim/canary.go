package main

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"ticketing/planted"
	"ticketing/test/sim"
)

// catchesWanted of one bug are enough: then the next is planted.
const catchesWanted = 3

// caught is how one bug fared.
type caught struct {
	name   string
	worlds int
	in     int    // of them it was caught
	first  uint64 // seed of one
	by     string // what was said there
	took   time.Duration
}

// canaries plants one bug after the other, and wants each to be caught.
func canaries(f *flags, stdout, stderr io.Writer) int {
	if !planted.Possible {
		fmt.Fprintln(stderr, "ticketsim: this build can't plant bugs; build it with -tags canary")
		return exitUsage
	}
	missed := 0
	for _, name := range planted.Names() {
		c := hunt(name, f)
		if c.in == 0 {
			missed++
			fmt.Fprintf(stdout, "%-24s NOT CAUGHT in %d seeds, %.0f s\n", c.name, c.worlds, c.took.Seconds())
			continue
		}
		fmt.Fprintf(stdout, "%-24s caught in %d of %3d seeds, %2.0f s; in %d: %.90s\n", c.name, c.in, c.worlds, c.took.Seconds(), c.first, c.by)
	}
	if missed > 0 {
		fmt.Fprintf(stdout, "%d of %d bugs were not caught\n", missed, len(planted.Names()))
		return exitUnsafe
	}
	fmt.Fprintf(stdout, "all %d bugs were caught\n", len(planted.Names()))
	return exitFine
}

// hunt lives through worlds with a bug until it has been caught often enough: a
// promise was broken, or nothing went on. A history that is too hard to judge
// has caught nothing.
func hunt(name string, f *flags) caught {
	planted.Plant(name)
	c := caught{name: name}
	began := time.Now()
	sim.Many(f.Seed, f.Seeds, f.For, func(uint64) sim.Options { return sim.Options{} }, func(r sim.Result) bool {
		c.worlds++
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
