// Command ticketsim runs the deterministic cluster simulator and reports
// violations of safety or liveness.
package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/rawargs"
	"ticketing/planted"
	"ticketing/test/sim"
)

// Exit codes.
const (
	exitFine   = 0
	exitUnsafe = 1 // a safety property was violated
	exitStuck  = 2 // no progress after healing
	exitUsage  = 3
)

// shrinkTries limits the simulations that --shrink runs.
const shrinkTries = 400

type flags struct {
	Seed    uint64        `help:"Seed of the simulation, or of the first of several." default:"1"`
	Seeds   int           `help:"Number of simulations to run, starting at --seed." default:"1"`
	For     time.Duration `help:"Run as many simulations as fit in this time, starting at --seed." placeholder:"60s"`
	Verbose bool          `short:"v" help:"Print every event (single run only)."`
	Faults  []int         `help:"Inject only the faults with these numbers (single run only)." placeholder:"N"`
	Shrink  bool          `help:"If the run fails, search for a minimal set of faults that reproduces it."`
	Bug     string        `help:"Enable this planted bug; 'help' lists them." placeholder:"NAME"`
	Canary  bool          `help:"Enable each planted bug in turn, and fail unless each is caught within --seeds simulations."`
}

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

func run(args []string, stdout, stderr io.Writer) int {
	var f flags
	parser := kong.Must(&f, kong.Name("ticketsim"), kong.Writers(stdout, stderr),
		rawargs.Option(),
		kong.Description("Deterministic cluster simulator: the same seed always gives the same run."))
	if _, err := parser.Parse(args); err != nil {
		fmt.Fprintln(stderr, "ticketsim:", err)
		return exitUsage
	}
	switch {
	case f.Bug == "help":
		fmt.Fprintln(stdout, strings.Join(planted.Names(), "\n"))
		return exitFine
	case (f.Canary || f.Bug != "") && !planted.Possible:
		fmt.Fprintln(stderr, "ticketsim: planted bugs require a build with -tags canary")
		return exitUsage
	case f.Canary:
		return canaries(&f, stdout)
	case f.Bug != "" && !planted.Plant(f.Bug):
		fmt.Fprintf(stderr, "ticketsim: unknown bug %q; --bug help lists them\n", f.Bug)
		return exitUsage
	}
	if f.Seeds == 1 && f.For == 0 {
		return one(&f, stdout)
	}
	return several(&f, stdout)
}

// one runs a single simulation.
func one(f *flags, stdout io.Writer) int {
	opt := options(f)
	if f.Verbose {
		opt.Trace = stdout
	}
	r := sim.Run(f.Seed, opt)
	fmt.Fprintf(stdout, "seed %d: %.1f simulated seconds, %d requests, %d faults, %+v\n",
		r.Seed, seconds(r), r.Requests, r.Faults, r.Stats)
	code := verdict(r)
	if code != exitFine && f.Shrink {
		needed := sim.Shrink(f.Seed, options(f), shrinkTries)
		fmt.Fprintf(stdout, "minimal set of faults: %s\n", strings.Trim(fmt.Sprint(needed), "[]"))
	}
	if code != exitFine {
		complain(f, r, stdout)
		return code
	}
	fmt.Fprintf(stdout, "hash %016x\n", r.Hash)
	return code
}

func options(f *flags) sim.Options {
	var opt sim.Options
	if len(f.Faults) > 0 {
		opt.Keep = sim.Among(f.Faults)
	}
	return opt
}

// several runs many simulations and stops at the first that fails.
func several(f *flags, stdout io.Writer) int {
	var runs int
	var hours float64
	var failed *sim.Result
	sim.Many(f.Seed, f.Seeds, f.For, func(uint64) sim.Options { return sim.Options{} }, func(r sim.Result) bool {
		runs++
		hours += seconds(r) / 3600
		if verdict(r) != exitFine {
			failed = &r
		}
		return failed == nil
	})
	if failed != nil {
		complain(f, *failed, stdout)
		return verdict(*failed)
	}
	fmt.Fprintf(stdout, "%d seeds, %.1f simulated hours, 0 violations\n", runs, hours)
	return exitFine
}

func seconds(r sim.Result) float64 { return float64(r.Simulated) / 1e9 }

func verdict(r sim.Result) int {
	switch {
	case r.Violation != "":
		return exitUnsafe
	case r.Stuck != "", r.Unjudged != "":
		return exitStuck
	}
	return exitFine
}

// complain prints the failure, and last the command that reproduces it.
func complain(f *flags, r sim.Result, stdout io.Writer) {
	switch {
	case r.Violation != "":
		fmt.Fprintln(stdout, "VIOLATION:", r.Violation)
	case r.Stuck != "":
		fmt.Fprintln(stdout, "STUCK:", r.Stuck)
	default:
		fmt.Fprintln(stdout, "INCONCLUSIVE:", r.Unjudged)
	}
	again := fmt.Sprintf("ticketsim --seed %d", r.Seed)
	if f.Bug != "" {
		again += " --bug " + f.Bug
	}
	fmt.Fprintf(stdout, "failing seed %d; to reproduce: %s -v\n", r.Seed, again)
}
