package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"ticketing/jepsen/testbed"
)

const (
	faultLogs = "benchmarks/out/faults"
	// Trials mostly wait, so they run side by side. They start apart, so that their faults do not compete for the processors.
	faultTrialsAtOnce = 10
	faultTrialsApart  = 3 * time.Second
)

// faultPlan is the cells of the table of faults that are to be measured.
type faultPlan struct {
	systems []faultSystem
	faults  []fault
}

// planFaults chooses the named systems and faults. If none of a kind is named, it takes them all.
func planFaults(names []string) (plan faultPlan, err error) {
	var systems, faults []string
	for _, s := range faultSystems {
		systems = append(systems, s.name)
		if slices.Contains(names, s.name) {
			plan.systems = append(plan.systems, s)
		}
	}
	for _, f := range faultKinds {
		faults = append(faults, f.name)
		if slices.Contains(names, f.name) {
			plan.faults = append(plan.faults, f)
		}
	}
	for _, name := range names {
		if !slices.Contains(systems, name) && !slices.Contains(faults, name) {
			return faultPlan{}, fmt.Errorf("%q is neither a system (%s) nor a fault (%s)", name, strings.Join(systems, ", "), strings.Join(faults, ", "))
		}
	}
	if plan.systems == nil {
		plan.systems = faultSystems
	}
	if plan.faults == nil {
		plan.faults = faultKinds
	}
	return plan, nil
}

// parts only says which programs the plan needs. Each trial starts its own servers.
func (plan faultPlan) parts() []part {
	var servers []*server
	for _, s := range plan.systems {
		servers = append(servers, &server{target: s.target, library: &library{language: "go-faults"}})
	}
	return []part{{servers: servers}}
}

// compareFaults runs the plan. It records only a whole table, and does so whatever the verdict.
func (c *comparison) compareFaults(plan faultPlan) (err error) {
	if c.machine.Short {
		return errors.New("a fault must outlast a lease, so there is no short run: name a system or a fault instead")
	}
	if missing := cmp.Or(testbed.Missing("netns"), testbed.Missing("nftables")); missing != "" {
		return fmt.Errorf("the faults need %s", missing)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(c.scratch)) }()
	if err := errors.Join(c.emptyScratch(), c.inspectMachine(plan.parts())); err != nil {
		return err
	}
	if c.machine.Redis != "" { // it lists all versions, but only one takes part
		if c.machine.Redis, err = redisVersion(faultRedis()); err != nil {
			return err
		}
	}
	c.logf("A trial takes about two minutes, and %d run at once. Their logs are in %s.", faultTrialsAtOnce, faultLogs)
	measured, err := c.runFaultTrials(plan)
	fmt.Print(plan.table(measured))
	if len(measured) == len(faultSystems)*len(faultKinds) {
		err = errors.Join(err, recordFaults(measured, faultHome), drawFaults())
	}
	for _, r := range measured {
		err = errors.Join(err, judgeFaultTrial(r))
	}
	return err
}

func (c *comparison) runFaultTrials(plan faultPlan) (measured results, failures error) {
	// Namespaces outlive their process, so an interrupted trial must still remove them.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var mu sync.Mutex
	var trials sync.WaitGroup
	running := make(chan struct{}, faultTrialsAtOnce)
	for _, f := range plan.faults {
		for _, s := range plan.systems {
			running <- struct{}{}
			if letPass(ctx, faultTrialsApart) != nil {
				trials.Wait()
				return measured, context.Cause(ctx)
			}
			trials.Go(func() {
				r, err := c.runFaultTrial(ctx, s, f)
				<-running
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					measured = append(measured, r)
				}
				failures = errors.Join(failures, err)
			})
		}
	}
	trials.Wait()
	return measured, failures
}

func (c *comparison) runFaultTrial(ctx context.Context, s faultSystem, f fault) (record, error) {
	name := s.name + "-" + f.name
	own := newComparison(c.bin, filepath.Join(c.scratch, name), c.size, c.logf)
	trial := &faultTrial{comparison: own, system: s, fault: f, logs: filepath.Join(faultLogs, name)}
	got, err := trial.run(ctx)
	if err != nil {
		return record{}, fmt.Errorf("%s: %w", name, err)
	}
	c.logf("%s: %s", name, figures(got))
	command := fmt.Sprintf("benchmarks/run faults %s %s", s.name, f.name)
	return record{machine: c.machine, Part: "faults", Load: f.name, Target: s.target, Variant: s.name, Command: command, Trial: got}, nil
}

// judgeFaultTrial fails if ticketing has broken a promise, or the control shows that the trials would not notice that.
func judgeFaultTrial(r record) error {
	overlaps, _ := r.figure("overlaps")
	lost, _ := r.figure("lost")
	// By default, a primary that is cut off goes on renewing, and one that restarts has forgotten its locks.
	mustOverlap := r.Variant == "redis-defaults" && (r.Load == "partition" || r.Load == "restart")
	switch {
	case r.Target == "ticketd" && overlaps > 0:
		return fmt.Errorf("%s: ticketing had %.0f overlaps", r.Command, overlaps)
	case r.Variant == "disk" && lost > 0:
		return fmt.Errorf("%s: ticketing on disk lost %.0f locks", r.Command, lost)
	case mustOverlap && overlaps == 0:
		return fmt.Errorf("%s: the control had no overlap, so the check may be blind", r.Command)
	}
	return nil
}
