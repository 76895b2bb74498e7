package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ticketing/benchmarks"
)

// cpuParts are the loads at which processor time is compared with the baseline's.
var cpuParts = []struct {
	name, regime string
	create       func(c *comparison, target string, args ...string) *server
	loads        []load
}{
	{"cpu-memory", inMemory, (*comparison).inMemory, allLoads},
	{"cpu-tls", overTLS, (*comparison).overTLS, shapes[:2]},
	{"cpu-disk", onDisk, (*comparison).onDisk, shapes},
	{"cpu-three", threeNodes, (*comparison).threeNodes, shapes},
}

func (c *comparison) baselineParts() (parts []part) {
	for _, p := range cpuParts {
		var servers []*server
		for _, target := range []string{"ticketd", "baseline"} {
			servers = append(servers, p.create(c, target, c.ioLoops(target, 1)...).with(p.loads...))
		}
		parts = append(parts, part{p.name, p.regime, c.pairedCPU, servers})
	}
	return parts
}

// inTurn measures each server count times, and reverses their order each time.
func inTurn(servers []*server, count int, measure func(*server) (float64, error)) ([][]float64, error) {
	values := make([][]float64, len(servers))
	for round := range count {
		for i := range servers {
			if round%2 == 1 {
				i = len(servers) - 1 - i
			}
			value, err := measure(servers[i])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", servers[i].target, err)
			}
			values[i] = append(values[i], value)
		}
	}
	return values, nil
}

// ratios divides neighbours in time, so that slow changes of the machine cancel out.
func ratios(a, b []float64) (each []float64) {
	for i := range a {
		each = append(each, a[i]/b[i])
	}
	return each
}

// pairedFigures describe the runs of ticketd and of the baseline.
func pairedFigures(name string, ours, theirs []float64) map[string]any {
	each := ratios(ours, theirs)
	return map[string]any{
		name: benchmarks.Median(ours), "baseline_" + name: benchmarks.Median(theirs),
		"ratio": benchmarks.Median(each), "ratio_lowest": slices.Min(each), "ratio_highest": slices.Max(each),
		"runs": ours, "baseline_runs": theirs,
	}
}

// pairedCPU records the processor time per pair at each load of ticketd and the baseline.
func (c *comparison) pairedCPU(p part) (records results, err error) {
	for _, l := range p.servers[0].loads {
		values, err := inTurn(p.servers, 1+c.size.paired, func(s *server) (value float64, err error) {
			// The load can take all processors, so that the leader changes or no pair finishes.
			for attempt := 0; attempt == 0 || err != nil && attempt <= repeatsMax; attempt++ {
				value, err = c.cpuPerPair(s, l, c.size.pairedLength<<(2*attempt))
			}
			return value, err
		})
		if err != nil {
			return records, err
		}
		ours, theirs := values[0][1:], values[1][1:] // the first pair warms up
		records = append(records, c.trialRecord(p, p.servers[0], l.name, pairedFigures("cpu_us", ours, theirs)))
	}
	return records, nil
}

// againstBaseline has a line for each rate, and for each cost of the idle holders, that one comparison has measured on both
// ticketd and the baseline.
func (all results) againstBaseline() (lines []string) {
	holders := map[string]results{}
	for _, r := range all {
		if r.Load == holdersLoad(manyHolders) {
			holders[r.Target] = append(holders[r.Target], r)
		}
		if p := all.against(r.key()); p != nil && r.Target == "baseline" && r.Runs != nil {
			lines = append(lines, p.line())
		}
	}
	for _, cost := range []struct{ name, unit string }{{"written_bytes", "bytes written by the leader"}, {"members_us", "µs of CPU time on all members"}} {
		ours, theirs := holders["ticketd"].values(cost.name), holders["baseline"].values(cost.name)
		if ours != nil && theirs != nil {
			a, b := benchmarks.Median(ours), benchmarks.Median(theirs)
			lines = append(lines, fmt.Sprintf("%s, ticketd / baseline: %s / %s %s for a renewal = %.2f; runs: %d / %d",
				holdersLoad(manyHolders), thousands(a), thousands(b), cost.unit, a/b, len(ours), len(theirs)))
		}
	}
	return lines
}

// cpuPerPair is in microseconds. It leaves out opening and closing the connections.
func (c *comparison) cpuPerPair(s *server, l load, length time.Duration) (float64, error) {
	var before, after time.Duration
	var startErr error
	cfg := c.config(s, l, length)
	cfg.OnStart = func() { before, startErr = s.cpuTime() }
	cfg.OnInterval = func(benchmarks.Interval) (err error) {
		after, err = s.cpuTime()
		return errors.Join(startErr, err)
	}
	r, err := generate(cfg)
	return float64((after - before).Microseconds()) / float64(r.Pairs), err
}

// generate makes a run in this process, in which every pair must succeed.
func generate(cfg benchmarks.Config) (benchmarks.Result, error) {
	r, err := benchmarks.Run(context.Background(), cfg)
	return r, cmp.Or(err, allSucceeded(r))
}

func allSucceeded(r benchmarks.Result) error {
	if r.Errors > 0 || r.Pairs == 0 {
		return fmt.Errorf("%d pairs finished and %d failed", r.Pairs, r.Errors)
	}
	return nil
}
