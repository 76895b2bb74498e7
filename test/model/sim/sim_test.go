package sim

import (
	"flag"
	"runtime"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

var (
	firstSeed = flag.Uint64("seed", 1, "seed of the first run")
	runCount  = flag.Int("worlds", 40, "how many runs")
)

func alone(uint64) Options { return Options{Members: 1, features: featuresWithout(memberChanges)} }

func asDrawn(uint64) Options { return Options{} }

// keepTheirPromises requires a number of runs to pass.
func keepTheirPromises(t *testing.T, opt func(uint64) Options) {
	t.Helper()
	n := *runCount
	if testing.Short() {
		n = max(1, n/4) // with the race detector a run takes ten times as long
	}
	Many(*firstSeed, n, 0, opt, func(r Result) bool {
		if r.Failed() {
			t.Errorf("seed %d: %v (again: go test ./test/model/sim -run %s -seed %d -worlds 1)",
				r.Seed, r.Failure, t.Name(), r.Seed)
		}
		return true
	})
}

func TestASingleServerKeepsItsPromises(t *testing.T) { keepTheirPromises(t, alone) }

func TestClustersKeepTheirPromises(t *testing.T) { keepTheirPromises(t, asDrawn) }

func TestNoClientPaysForTheLoadOfOthers(t *testing.T) {
	need.Slow(t)
	Many(*firstSeed, max(1, *runCount/4), 0, func(uint64) Options { return Options{Load: true} }, func(r Result) bool {
		if r.Failed() {
			t.Errorf("seed %d: %v (again: ticketsim --load --seed %[1]d)", r.Seed, r.Failure)
		}
		return true
	})
}

// In this run, the connection breaks while most of a large holder's renewals are queued.
func TestTheManualsLeaseCoversRenewalsThatAreQueuedTwice(t *testing.T) {
	need.Slow(t)
	r := Run(196592224, Options{Load: true, Explain: true})
	breaks := func(l Line) bool { return strings.Contains(l.Text, "(large holder of team-0) breaks") }
	if r.Failed() || !slices.ContainsFunc(r.lines, breaks) {
		t.Errorf("the run fails, or has no such break: %v", r.Failure)
	}
}

func TestSomeRunsWithLoadHaveAWaitingPeriod(t *testing.T) {
	need.Slow(t)
	seed := *firstSeed
	for !newLoadRun(seed, Options{}).Waits {
		seed++
	}
	r := Run(seed, Options{Load: true, Explain: true})
	if r.Failed() || !slices.ContainsFunc(r.lines, func(l Line) bool { return l.Event == "wait" }) {
		t.Errorf("seed %d fails, or has no waiting period: %v", seed, r.Failure)
	}
}

func TestTheSameSeedGivesTheSameRunWithLoad(t *testing.T) {
	if a, b := Run(*firstSeed, Options{Load: true}), Run(*firstSeed, Options{Load: true}); a.Hash != b.Hash {
		t.Errorf("seed %d: hashes %016x and %016x", *firstSeed, a.Hash, b.Hash)
	}
}

func TestRunsWithDeferredCommandsKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	for _, kind := range []struct{ renewals, acquires bool }{{true, false}, {false, true}, {true, true}} {
		seeds := seedsWith(2, func(p *Params) bool {
			return (p.RenewalGap > 0) == kind.renewals && (p.WaiterDelay > 0) == kind.acquires
		})
		requireSituations(t, seeds, "Deferrals")
	}
}

func TestTheSameSeedGivesTheSameSimulation(t *testing.T) {
	need.Slow(t)
	for seed := *firstSeed; seed < *firstSeed+need.Size[uint64](2, 5); seed++ {
		var hashes []uint64
		for _, processors := range []int{4, 4, 1} {
			before := runtime.GOMAXPROCS(processors)
			hashes = append(hashes, Run(seed, asDrawn(seed)).Hash)
			runtime.GOMAXPROCS(before)
		}
		if hashes[0] != hashes[1] || hashes[0] != hashes[2] {
			t.Errorf("seed %d: hashes %016x with 4 processors, 4 and 1", seed, hashes)
		}
	}
}

// A run in which nothing happens proves nothing: every counted situation must occur in some.
func TestEverySituationOccurs(t *testing.T) {
	need.Nightly(t)
	const runs = 400
	sum := map[string]int{}
	Many(*firstSeed, runs, 0, asDrawn, func(r Result) bool {
		r.Stats.AddTo(sum)
		return true
	})
	// Only about one in a thousand runs with changes has a stale list. A scenario of the log, stale_list, stages one.
	delete(sum, "StaleLists")
	for name, n := range sum {
		if n == 0 {
			t.Errorf("seeds %d to %d: no %s in any of them", *firstSeed, *firstSeed+runs-1, name)
		}
	}
}
