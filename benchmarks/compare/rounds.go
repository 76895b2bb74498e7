package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"ticketing/benchmarks"
)

// cell collects the runs of one load on one server.
type cell struct {
	record
	server   *server
	load     load
	runs     []benchmarks.Result
	runCosts []costs
	screened float64 // pairs per second in round 0
	out      bool    // it failed, or lost the screening
}

// rounds runs each load on one server after the other, so that noise affects all of
// them alike. The order is reversed in every round, and round 0 only warms up and
// screens. A cell that fails does not stop the others.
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
			if round == 0 {
				screen(turn)
			}
		}
	}
	for _, r := range cells {
		if r.runs != nil {
			r.summarise(r.runs)
			r.costs = medianCosts(r.runCosts)
			text := fmt.Sprintf("%s, %s: %s: %.0f pairs/s", p.name, r.Load, r.Name(), r.PairsPerSec)
			if r.server.library == nil { // a library measures no percentiles of pairs
				text += fmt.Sprintf(", p50 %.0f µs, p99 %.0f µs", r.P50, r.P99)
			}
			c.logf("%s", text)
			records = append(records, r.record)
		}
	}
	return records, err
}

// screen drops the slowest variants of Redis from one load.
func screen(cells []*cell) {
	variants := slices.DeleteFunc(slices.Clone(cells), func(c *cell) bool { return c.Target != "redis" })
	slices.SortFunc(variants, func(a, b *cell) int { return cmp.Compare(b.screened, a.screened) })
	rates := map[string]float64{}
	for rank, c := range variants {
		rates[c.Variant] = c.screened
		c.Screening, c.out = rates, c.out || rank >= finalists
	}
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
		cell.screened = result.PairsPerSec
		return err
	}
	if result.Pairs == 0 {
		c.logf("omitting a run in which no pair finished: %s", command)
		return nil
	}
	if result.AcquireP99 > 0 {
		cell.AcquireP99Runs = append(cell.AcquireP99Runs, result.AcquireP99)
	}
	cell.Command, cell.runs, cell.runCosts = command, append(cell.runs, result.Result), append(cell.runCosts, result.costs)
	return nil
}
