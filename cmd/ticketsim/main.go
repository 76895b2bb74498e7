// Command ticketsim runs the deterministic cluster simulator and explains
// violations of safety or liveness.
package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"runtime/debug"
	"slices"

	"ticketing/cmd/internal/build"
	"ticketing/test/model/mutation/active"
	"ticketing/test/model/sim"
)

// Exit codes.
const (
	exitFine   = 0
	exitUnsafe = 1 // a safety property was violated, a run panicked, or --canary missed a bug
	exitStuck  = 2 // no progress after healing, or a history check or an exploration that does not end
	exitUsage  = 3 // invalid flags, a filter that matches nothing, or a timeline that cannot be written
)

// shrinkTries limits the simulations that --shrink runs.
const shrinkTries = 400

// gcPercent trades memory for speed: a run keeps a few megabytes, and allocates many.
const gcPercent = 600

var version = build.Version()

func main() {
	debug.SetGCPercent(gcPercent)
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

func run(args []string, stdout, stderr io.Writer) int {
	f, err := parse(args, stdout, stderr)
	switch {
	case err != nil:
		fmt.Fprintln(stderr, "ticketsim:", err)
		return exitUsage
	case f.Bug == "help":
		for _, b := range productBugs() {
			fmt.Fprintln(stdout, b.Name)
		}
		return exitFine
	case f.Canary:
		return catchAll(f, stdout, stderr)
	case f.Bug != "":
		active.Bug = f.Bug
	}
	if f.Explore != nil {
		return exploreAll(*f.Explore, stdout, stderr)
	}
	if f.Seeds > 1 || f.For > 0 || f.Coverage {
		return several(f, stdout, stderr)
	}
	if !f.Shrink {
		return show(f, explained(f, stdout), stdout, stderr)
	}
	return repeat(f, sim.Run(f.Seed, f.options()), stdout, stderr)
}

// explained runs one simulation with its trace.
func explained(f *flags, stdout io.Writer) sim.Result {
	opt := f.options()
	opt.Explain = true
	if f.Verbose && !f.filtered() {
		opt.Trace = stdout
	}
	return sim.Run(f.Seed, opt)
}

// repeat runs first again to show it, after shrinking it if that was asked for.
func repeat(f *flags, first sim.Result, stdout, stderr io.Writer) int {
	f.Seed = first.Seed
	original := *f
	if f.Shrink && first.Failed() {
		fmt.Fprintf(stdout, "shrinking from %s\n", extent(first))
		f.reduction = sim.Shrink(first, f.options(), shrinkTries)
	}
	r := explained(f, stdout)
	if first.Failed() && !r.Failed() {
		fmt.Fprintln(stdout, "the failure did not repeat, so something is not deterministic")
		printFailure(&original, first, stdout)
		return exitCode(first)
	}
	return show(f, r, stdout, stderr)
}

// several runs many simulations and stops at the first that fails.
func several(f *flags, stdout, stderr io.Writer) int {
	var runs int
	var hours float64
	var last sim.Result
	totals := map[string]int{}
	runsWith := map[string]int{}
	search(f, func(r sim.Result) bool {
		runs++
		hours += r.Simulated.Seconds() / 3600
		last = r
		counts := map[string]int{}
		r.Stats.AddTo(counts)
		for name, n := range counts {
			totals[name] += n
			runsWith[name] += min(n, 1)
		}
		return !r.Failed()
	})
	if last.Failed() {
		return repeat(f, last, stdout, stderr)
	}
	if f.Coverage {
		for _, name := range slices.Sorted(maps.Keys(totals)) {
			fmt.Fprintf(stdout, "%-22s %9d in %d runs\n", name, totals[name], runsWith[name])
		}
	}
	fmt.Fprintf(stdout, "%d seeds, %.1f simulated hours, 0 violations\n", runs, hours)
	return exitFine
}

// search runs the seeds that f selects until each returns false.
func search(f *flags, each func(sim.Result) bool) {
	sim.Many(f.Seed, f.Seeds, f.For, func(uint64) sim.Options { return f.options() }, each)
}

func exitCode(r sim.Result) int {
	switch {
	case !r.Failed():
		return exitFine
	case r.Failure.Check == sim.Recovery, r.Failure.Check == sim.Inconclusive:
		return exitStuck
	}
	return exitUnsafe
}
