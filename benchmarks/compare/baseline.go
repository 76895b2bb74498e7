package main

import (
	"context"
	"errors"
	"fmt"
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
	parts = append(parts, part{"paired-memory", inMemory, c.pairedMemory, c.memoryServers()})
	kills := 5 * c.size.paired // most of a failover is a random delay
	return append(parts, part{"paired-failover", threeNodes, c.failover(kills), []*server{c.threeNodes("ticketd"), c.threeNodes("baseline")}})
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

// medianRatio divides neighbours in time, so that slow changes of the machine cancel out.
func medianRatio(a, b []float64) float64 {
	var ratios []float64
	for i := range a {
		ratios = append(ratios, a[i]/b[i])
	}
	return benchmarks.Median(ratios)
}

func (c *comparison) pairedCPU(p part) (records results, err error) {
	for _, l := range p.servers[0].loads {
		micros, err := inTurn(p.servers, 1+c.size.paired, func(s *server) (us float64, err error) {
			// On a busy machine the leader may change, or no pair may finish.
			for attempt := 0; attempt == 0 || err != nil && attempt <= repeatsMax; attempt++ {
				us, err = c.cpuPerPair(s, l, c.size.pairedLength<<(2*attempt))
			}
			return us, err
		})
		if err != nil {
			return records, err
		}
		ours, theirs := micros[0][1:], micros[1][1:] // the first pair warms up
		records = append(records, c.trialRecord(p, p.servers[0], l.name, map[string]any{
			"cpu_us": benchmarks.Median(ours), "baseline_cpu_us": benchmarks.Median(theirs), "ratio": medianRatio(ours, theirs),
			"runs_us": ours, "baseline_runs_us": theirs,
		}))
	}
	return records, nil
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
	if err == nil && (r.Errors > 0 || r.Pairs == 0) {
		err = fmt.Errorf("%d pairs finished and %d failed", r.Pairs, r.Errors)
	}
	return r, err
}
