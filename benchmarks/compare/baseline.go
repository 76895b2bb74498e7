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

// holdRoundsMax is low because each run of pairedHold takes longer than a lease.
const holdRoundsMax = 3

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

// clientParts are the programs with which each client's rate is compared with that of the baseline's client.
var clientParts = []struct {
	language, ours, theirs string
	many                   int // callers
}{
	{"go", "bin/ours -keys=own do", "bin/ours-baseline -keys=own do", 64},
	{"python", pythonWith("client/python/src", "pairs"), pythonWith("bin/python-baseline", "pairs"), 16},
	{"typescript", typescriptLoad + "ticketlock", "node bin/typescript-baseline/load.js ticketlock", 64},
	{"java", "java Load ticketlock", "java @bin/java-baseline Load ticketlock", 64},
}

func (c *comparison) baselineParts() (parts []part) {
	for _, p := range cpuParts {
		var servers []*server
		for _, target := range []string{"ticketd", "baseline"} {
			servers = append(servers, p.create(c, target, c.ioLoops(target, 1)...).with(p.loads...))
		}
		parts = append(parts, part{p.name, p.regime, c.pairedCPU, servers})
	}
	parts = append(parts,
		part{"paired-memory", inMemory, c.pairedMemory, c.memoryServers()},
		part{"paired-three", threeNodes, c.pairedRate, pinned([]*server{c.threeNodes("ticketd").with(parallel), c.threeNodes("baseline").with(parallel)})},
		c.pairedNeighbourPart(),
		part{"paired-http", inMemory, c.pairedRate, each(c.withPrograms(c.inMemory, "go", httpLoad, httpLoad), callers(64))},
		part{"paired-queue", threeNodes, c.pairedRate, each(c.withOwnClients(c.threeNodes, "-keys=one pairs"), callers(64))},
		part{"paired-hold-go", inMemory, c.pairedHold, c.withOwnClients(c.inMemory, "-keys=own hold")},
		part{"paired-hold-python", inMemory, c.pairedHold, c.withPrograms(c.inMemory, "python-baseline",
			pythonWith("client/python/src", "hold"), pythonWith("bin/python-baseline", "hold"))})
	for _, p := range clientParts {
		servers := c.withPrograms(c.inMemory, p.language+"-baseline", p.ours, p.theirs)
		for _, s := range servers {
			s.with(callers(1), callers(p.many))
		}
		parts = append(parts, part{"paired-" + p.language, inMemory, c.pairedRate, servers})
	}
	kills := 5 * c.size.paired // most of a failover is a random delay
	return append(parts, part{"paired-failover", threeNodes, c.failover(kills), []*server{c.threeNodes("ticketd"), c.threeNodes("baseline")}})
}

// withPrograms returns ticketd and the baseline, each loaded by its command.
func (c *comparison) withPrograms(create func(string, ...string) *server, language, ours, theirs string) []*server {
	servers := []*server{create("ticketd"), create("baseline")}
	servers[0].library, servers[1].library = c.library(language, ours, 1), c.library(language, theirs, 1)
	return pinned(servers)
}

// withOwnClients returns ticketd and the baseline, each loaded by the Go client of its own commit.
func (c *comparison) withOwnClients(create func(string, ...string) *server, args string) []*server {
	return c.withPrograms(create, "go-baseline", "bin/ours "+args, "bin/ours-baseline "+args)
}

// pythonWith is the command that runs a workload with the package in dir.
func pythonWith(dir, workload string) string {
	return "env PYTHONPATH=" + dir + " " + pythonLoad + "ticketlock " + workload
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

// pairedRuns records a figure for each load of ticketd and the baseline.
func (c *comparison) pairedRuns(p part, name string, measure func(*server, load, time.Duration) (float64, error)) (records results, err error) {
	for _, l := range p.servers[0].loads {
		values, err := inTurn(p.servers, 1+c.size.paired, func(s *server) (value float64, err error) {
			// On a busy machine the leader may change, or no pair may finish.
			for attempt := 0; attempt == 0 || err != nil && attempt <= repeatsMax; attempt++ {
				value, err = measure(s, l, c.size.pairedLength<<(2*attempt))
			}
			return value, err
		})
		if err != nil {
			return records, err
		}
		ours, theirs := values[0][1:], values[1][1:] // the first pair warms up
		records = append(records, c.trialRecord(p, p.servers[0], l.name, pairedFigures(name, ours, theirs)))
	}
	return records, nil
}

func (c *comparison) pairedCPU(p part) (results, error) {
	return c.pairedRuns(p, "cpu_us", c.cpuPerPair)
}

func (c *comparison) pairedRate(p part) (results, error) {
	return c.pairedRuns(p, "pairs_per_s", func(s *server, l load, length time.Duration) (float64, error) {
		r, _, err := c.runOnce(s, l, length, false)
		return r.PairsPerSec, cmp.Or(err, allSucceeded(r))
	})
}

// pairedHold compares the processor time that the clients take to keep their locks renewed.
func (c *comparison) pairedHold(p part) (results, error) {
	millis, err := inTurn(p.servers, min(c.size.rounds, holdRoundsMax), func(s *server) (float64, error) {
		r, _, err := c.runOnce(s, callers(c.size.renewed), c.size.lease/libraryStretch, false) // the run's length is the lease
		return 1000 * r.CPUSeconds / r.Seconds, err
	})
	if err != nil {
		return nil, err
	}
	name := thousands(float64(c.size.renewed)) + " locks held"
	return results{c.trialRecord(p, p.servers[0], name, pairedFigures("client_cpu_ms_per_s", millis[0], millis[1]))}, nil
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
