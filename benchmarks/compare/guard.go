package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// guardParts are those for which benchmarks/run must provide the programs.
func (c *comparison) guardParts(plan guardPlan) (parts []part) {
	for _, s := range plan.scenarios {
		for _, b := range slices.Concat([]build{plan.judged}, plan.against) {
			parts = append(parts, c.newScenarioRun(s, b).part())
		}
	}
	return parts
}

// guard fails if a build is worse than others, on a cliff beyond its bound, and if one team harms another.
func (c *comparison) guard(plan guardPlan) (err error) {
	c.logf("The guard compares %s with %s. The seed is %d.", plan.judged.name, buildNames(plan.against), plan.seed)
	var summary []string
	var failed []string
	for _, s := range plan.scenarios {
		v := c.judgeScenario(plan, s)
		lines := slices.Concat([]string{s.name + ": " + v.headline()}, v.failures, v.remarks)
		if len(v.failures) > 0 {
			failed = append(failed, s.name)
			lines = append(lines, "to run this load alone: "+plan.commandFor(s))
		}
		summary = append(summary, strings.Join(lines, "\n    "))
	}
	if len(failed) > 0 {
		err = fmt.Errorf("%s fails under these loads: %s", plan.judged.name, strings.Join(failed, ", "))
	}
	if plan.withBounds {
		err = errors.Join(err, c.checkBounds())
	}
	c.logf("\n%s against %s, with seed %d:\n%s", plan.judged.name, buildNames(plan.against), plan.seed, strings.Join(summary, "\n"))
	return err
}

func (c *comparison) judgeScenario(plan guardPlan, s scenario) verdict {
	c.logf("%s", s)
	began := time.Now()
	defer func() { c.logf("%s took %.0f s", s.name, time.Since(began).Seconds()) }()
	t := trial{judged: plan.judged, against: plan.against, run: func(b build) (outcome, error) {
		got, err := c.runScenario(s, b)
		if err == nil {
			c.logf("%s on %s: %s", s.name, b.name, got)
		}
		return got, err
	}}
	if plan.lossless {
		return t.requireLossless()
	}
	return t.findWorse()
}

// checkBounds runs the cliffs and the neighbours, which need no other build.
func (c *comparison) checkBounds() error {
	var measured results
	err := c.run(slices.Concat(c.cliffParts(), c.neighbourParts()), func(records results) error {
		measured = append(measured, records...)
		return nil
	})
	if err = errors.Join(err, judgeCliffs(measured)); err != nil {
		return fmt.Errorf("%w\nto measure these alone: make bench BENCH=\"cliffs neighbours\"", err)
	}
	return nil
}

// cliffBounds are the highest figures that guard accepts. They are counts and ratios, so
// that they hold on any machine.
var cliffBounds = []struct {
	what              string
	part, load, field string
	most              float64
}{
	{"median latency of the worst second, divided by the usual one", "steady", snapshotStall, "worst_by_usual", 15},
	{"peak memory of a leader with a million keys, in MB", "steady", leaderMemory, "peak_mb", 850},
	{"bytes written to disk per pair and node", "steady", bytesWritten, "disk_bytes_per_pair", 950},
	{"bytes per pair that the kernel charges the leader", "steady", bytesWritten, "charged_bytes_per_pair", 950},
	{"delay of waiters in a mass expiry, divided by the time to free all keys", "mass-expiry", massExpiry, "late_by_all", 0.2},
}

func judgeCliffs(measured results) (err error) {
	for _, b := range cliffBounds {
		if value, found := measured.figure(b.part, b.load, b.field); !found {
			err = errors.Join(err, fmt.Errorf("%s: not measured; the bound is %v", b.what, b.most))
		} else if !(value <= b.most) { // NaN must fail too
			err = errors.Join(err, fmt.Errorf("%s: %.4g; the bound is %v", b.what, value, b.most))
		}
	}
	return err
}
