package main

import (
	"fmt"
	"strings"
	"time"

	"ticketing/benchmarks/clients/go/group"
)

// A build is worse than another if a cost is at least so many times as high.
const (
	worseCost = 1.5 // time, processor time and memory
	worseP99  = 3
	worseGap  = 3
)

// worseGapExtra is how much longer a gap must be as well. Short gaps differ severalfold by chance.
const worseGapExtra = time.Second

// timedLocksMin is how many locks holders must have for the time to take them to be more than noise.
const timedLocksMin = 100_000

// outcome is what one run of a scenario has measured.
type outcome struct {
	groups          []groupOutcome
	membersTime     time.Duration // the processor time of all members during the measurement
	memberPeakBytes float64       // of the member that has used the most

	// These are 0 if the scenario does not measure them.
	earlierPeakBytes float64       // memberPeakBytes at the end of the earlier pairs
	withoutVote      time.Duration // from the start of a restarted member in memory until it votes
}

// groupOutcome is what one group has seen and used.
type groupOutcome struct {
	group.Group
	group.Report
	ready     group.Ready
	peakBytes float64
}

// cost is a figure of an outcome in which less is better.
type cost struct {
	name  string
	value float64
	unit  string
	kind  costKind
}

type costKind int

const (
	ofFixedWork   costKind = iota // time or memory
	tailLatency                   // a p99
	gap                           // a time in which something is missing, in seconds
	processorTime                 // of the whole measurement
	peakMemory
)

// costs returns the same figures in the same order for all outcomes of a scenario.
func (o outcome) costs() (costs []cost) {
	var clientsTime time.Duration
	var clientsBytes float64
	for _, g := range o.groups {
		clientsTime += g.ProcessorTime
		clientsBytes += g.peakBytes
		if g.Kind != group.Holders || g.Pause > 0 {
			pairs := max(g.Pairs, 1) // a holder that starves must still get to report its lost locks
			costs = append(costs, cost{"time for a pair of " + g.Name, 1000 * g.Took.Seconds() / float64(pairs), "ms", ofFixedWork})
		}
		if g.Kind == group.Holders && g.Size() >= timedLocksMin {
			costs = append(costs, cost{"time for the locks of " + g.Name, g.ready.Took.Seconds(), "s", ofFixedWork})
		}
		if g.Kind == group.Callers {
			costs = append(costs, cost{"p99 of " + g.Name, 1000 * g.AcquireP99.Seconds(), "ms", tailLatency})
		}
		if g.HasCallers() {
			costs = append(costs, cost{"longest time without a grant for " + g.Name, g.LongestGap.Seconds(), "s", gap})
		}
	}
	if o.withoutVote > 0 {
		costs = append(costs, cost{"time until the restarted member votes", o.withoutVote.Seconds(), "s", gap})
	}
	if o.earlierPeakBytes > 0 {
		costs = append(costs, cost{"memory of the largest member after the earlier pairs", o.earlierPeakBytes / 1e6, "MB", ofFixedWork})
	}
	return append(costs,
		cost{"processor time of the members", o.membersTime.Seconds(), "s", processorTime},
		cost{"processor time of the clients", clientsTime.Seconds(), "s", processorTime},
		cost{"memory of the largest member", o.memberPeakBytes / 1e6, "MB", peakMemory},
		cost{"memory of the clients", clientsBytes / 1e6, "MB", peakMemory})
}

func (o outcome) lost() (locks int) {
	for _, g := range o.groups {
		locks += g.Lost
	}
	return locks
}

func (o outcome) String() string {
	var figures []string
	for _, g := range o.groups {
		if g.Lost > 0 {
			figures = append(figures, fmt.Sprintf("%d locks of %s LOST", g.Lost, g.Name))
		}
	}
	if len(figures) == 0 {
		figures = append(figures, "no lock lost")
	}
	for _, c := range o.costs() {
		figures = append(figures, fmt.Sprintf("%s %.5g %s", c.name, c.value, c.unit))
	}
	return strings.Join(figures, "; ")
}

// workRatio returns how many times the work of theirs was done in o. A measurement lasts a fixed time, in which
// holders always do the same, and other groups as many pairs as they can. Each group counts with the processor time
// that it has used in theirs, so that a few callers who have become faster do not excuse the costs of a large holder.
func (o outcome) workRatio(theirs outcome) float64 {
	var ourWork, theirWork float64
	for i, g := range theirs.groups {
		ratio := 1.0
		if g.Kind != group.Holders {
			ratio = float64(o.groups[i].Pairs) / float64(g.Pairs)
		}
		weight := max(g.ProcessorTime, time.Millisecond).Seconds()
		theirWork += weight
		ourWork += weight * ratio
	}
	return ourWork / theirWork
}

// regressions returns the evidence for each figure in which o is worse than theirs, by the name of the figure.
func (o outcome) regressions(theirs outcome) map[string]string {
	found := map[string]string{}
	var losses []string
	for i, g := range o.groups {
		if g.Lost > 0 && theirs.groups[i].Lost == 0 {
			losses = append(losses, fmt.Sprintf("%d of %s", g.Lost, g.Name))
		}
	}
	if len(losses) > 0 {
		found["lost locks"] = strings.Join(losses, " and ") + " against none"
	}
	if theirs.lost() > 0 { // nobody renews a lost lock, so theirs has done less work
		return found
	}
	work := o.workRatio(theirs)
	theirCosts := theirs.costs()
	for i, ours := range o.costs() {
		ratio := ours.value / theirCosts[i].value
		bound := worseCost
		switch ours.kind {
		case tailLatency:
			bound = worseP99
		case gap:
			if ours.value-theirCosts[i].value < worseGapExtra.Seconds() {
				continue
			}
			bound = worseGap
		case processorTime:
			ratio /= work
		case peakMemory: // more work leaves a longer log in memory, but most of the memory does not shrink with less
			ratio /= max(work, 1)
		}
		if ratio >= bound {
			found[ours.name] = fmt.Sprintf("%.5g against %.5g %s (%.2f times for the same work)", ours.value, theirCosts[i].value, ours.unit, ratio)
		}
	}
	return found
}
