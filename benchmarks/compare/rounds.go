package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/kit/cluster"
)

// cell collects the runs of one load on one server.
type cell struct {
	record
	server   *server
	load     load
	runs     []benchmarks.Result
	runCosts []costs
	out      bool // it failed
}

// rounds runs each load on one server after the other, so that noise affects all of
// them alike. The order is reversed in every round, and round 0 only warms up.
// A cell that fails does not stop the others.
func (c *comparison) rounds(p part) (records results, err error) {
	var cells []*cell
	for _, s := range p.servers {
		for _, l := range s.loads {
			cells = append(cells, &cell{record: c.record(p, s, l.name), server: s, load: l})
		}
	}
	byLoad := groupBy(cells, func(c *cell) string { return c.Load })
	for round := range 1 + c.size.rounds {
		for _, turn := range byLoad {
			slices.Reverse(turn)
			for _, cell := range turn {
				if cell.out {
					continue
				}
				if failure := c.runCell(cell, round == 0); failure != nil {
					cell.out, err = true, errors.Join(err, failure)
				}
			}
		}
	}
	for _, r := range cells {
		if r.runs != nil {
			r.summarise(r.runs)
			r.costs = medianCosts(r.runCosts)
			text := fmt.Sprintf("%s, %s: %s: %.0f pairs/s", p.name, r.Load, r.name(), r.PairsPerSec)
			if r.server.library == nil { // a library measures no percentiles of pairs
				text += fmt.Sprintf(" with %d × %d in flight, p50 %.0f µs, p99 %.0f µs", r.load.conns, r.load.pipeline, r.P50, r.P99)
			}
			c.logf("%s", text)
			records = append(records, r.record)
		}
	}
	return records, err
}

// runOnce also returns the command of the run.
func (c *comparison) runOnce(s *server, l load, length time.Duration, warmUp bool) (result runResult, command string, err error) {
	if s.library == nil {
		result.Result, command, err = c.bench(s, length, l.args())
		return result, command, err
	}
	var before []nodeUsage
	var beforeErr error
	result, command, err = s.library.run(s.libraryArgs(), l, length, warmUp, func() { before, beforeErr = s.usageOfNodes() })
	if err != nil {
		return result, command, err
	}
	after, afterErr := s.usageOfNodes()
	if err = errors.Join(beforeErr, afterErr); err == nil && result.Pairs > 0 {
		result.charge(before, after, result.Pairs)
	}
	return result, command, err
}

func (c *comparison) runCell(cell *cell, warmUp bool) error {
	length := c.size.length
	if warmUp {
		length = c.size.warm
	}
	result, command, err := c.runOnce(cell.server, cell.load, length, warmUp)
	// The load can take all processors, so that the leader changes in the middle of a run.
	for again := 0; err != nil && again < repeatsMax; again++ {
		c.logf("repeating a failed run: %v", err)
		cell.Repeated++
		result, command, err = c.runOnce(cell.server, cell.load, length, warmUp)
	}
	if err != nil || warmUp {
		return err
	}
	if result.Pairs == 0 {
		c.logf("omitting a run in which no pair finished: %s", command)
		return nil
	}
	cell.Command, cell.runs, cell.runCosts = command, append(cell.runs, result.Result), append(cell.runCosts, result.costs)
	return nil
}

// manyRoundsOf makes more rounds than usual, with runs of the given length. The speed of a virtual machine
// changes within seconds, so many short runs resolve a small difference better in the same time.
func (c *comparison) manyRoundsOf(length time.Duration) func(part) (results, error) {
	return func(p part) (results, error) {
		usual := c.size
		defer func() { c.size = usual }()
		c.size.rounds = c.size.manyRounds
		c.size.length = length
		return c.completeRounds(p)
	}
}

// completeRounds returns records only if every server has run each of its loads in every round. Otherwise the sides
// of a row would come from different rounds, or a table would lack the very row that went badly.
func (c *comparison) completeRounds(p part) (results, error) {
	if err := awaitClusters(p.servers); err != nil {
		return nil, err
	}
	records, err := c.rounds(p)
	if err != nil {
		return nil, err
	}
	for _, s := range p.servers {
		for _, l := range s.loads {
			found := records.best(key{p.name, l.name, s.target})
			if found == nil || len(found[0].Runs) != c.size.rounds {
				return nil, fmt.Errorf("%s, %s: no pair finished in some round; is the machine busy?", s.target, l.name)
			}
		}
	}
	return records, nil
}

// awaitClusters waits until the members of each cluster vote.
func awaitClusters(servers []*server) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, s := range servers {
		if members, ok := s.nodes.(*cluster.Cluster); ok {
			if err := members.AwaitSettled(ctx); err != nil {
				return fmt.Errorf("%s: %w", s.target, err)
			}
		}
	}
	return nil
}
