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

// compareFaults runs the plan. It records only a whole table, and does so whatever the verdict.
func (c *comparison) compareFaults(plan faultPlan) (err error) {
	if c.machine.Short {
		return errors.New("a fault must outlast a lease, so there is no short run: name a system or a fault instead")
	}
	if missing := cmp.Or(testbed.Missing("netns"), testbed.Missing("nftables")); missing != "" {
		return fmt.Errorf("the faults need %s", missing)
	}
	if plan.conditions.oldKernel {
		if err := refuseRTOOptions(); err != nil {
			return err
		}
	}
	c.scratch += fmt.Sprint("-", os.Getpid()) // plans with other conditions may run beside this one
	defer func() { err = errors.Join(err, os.RemoveAll(c.scratch)) }()
	if err := errors.Join(c.emptyScratch(), c.inspectMachine(plan.parts())); err != nil {
		return err
	}
	c.machine.Congestion = plan.conditions.congestion
	c.logf("A trial takes about a minute, and %d run at once. Their logs are in %s.", faultTrialsAtOnce, faultLogs)
	measured, err := c.runFaultTrials(plan)
	fmt.Print(plan.table(measured))
	fmt.Printf("\n%s\n", c.machine.networkStack())
	if err == nil && plan.isWholeTable() {
		err = errors.Join(recordFaults(measured, faultHome), drawFaults())
	}
	for _, r := range measured {
		err = errors.Join(err, judgeFaultTrial(r, plan.conditions))
	}
	return errors.Join(err, judgeLossesByChance(measured, plan.conditions))
}

func (c *comparison) runFaultTrials(plan faultPlan) (measured results, failures error) {
	// Namespaces outlive their process, so an interrupted trial must still remove them.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var mu sync.Mutex
	var trials sync.WaitGroup
	running := make(chan struct{}, faultTrialsAtOnce)
	for _, trial := range plan.trials() {
		running <- struct{}{}
		if letPass(ctx, faultTrialsApart) != nil {
			trials.Wait()
			return measured, context.Cause(ctx)
		}
		trials.Go(func() {
			r, err := c.runFaultTrial(ctx, trial, plan.flags)
			<-running
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				measured = append(measured, r)
			}
			failures = errors.Join(failures, err)
		})
	}
	trials.Wait()
	return measured, failures
}

func (c *comparison) runFaultTrial(ctx context.Context, t *faultTrial, flags []string) (record, error) {
	t.comparison = newComparison(c.bin, filepath.Join(c.scratch, t.name), c.size, c.logf)
	t.logs = filepath.Join(faultLogs, t.name)
	got, err := t.run(ctx)
	if err != nil {
		return record{}, fmt.Errorf("%s: %w", t.name, err)
	}
	c.logf("%s: %s", t.name, figures(got))
	command := strings.Join(slices.Concat([]string{"benchmarks/run faults"}, flags, []string{t.system.name, t.fault.name}), " ")
	return record{machine: c.machine, Part: "faults", Load: t.fault.name, Target: t.system.target, Variant: t.system.name, Command: command, Trial: got}, nil
}

// judgeFaultTrial fails if ticketing has broken a promise, or the control shows that the trials would not notice that.
func judgeFaultTrial(r record, conditions faultConditions) error {
	overlaps, _ := r.figure("overlaps")
	lost, _ := r.figure("lost")
	// By default, a primary that is cut off goes on renewing, and one that restarts has forgotten its locks.
	mustOverlap := r.Variant == "redis-defaults" && (r.Load == "partition" || r.Load == "restart")
	switch {
	case r.Target == "ticketd" && overlaps > 0:
		return fmt.Errorf("%s: ticketing had %.0f overlaps", r.Command, overlaps)
	case mustKeepLocks(r, conditions) && lost > 0 && !losesByChance(r, conditions):
		return fmt.Errorf("%s: ticketing on disk lost %.0f locks", r.Command, lost)
	case mustOverlap && overlaps == 0:
		return fmt.Errorf("%s: the control had no overlap, so the check may be blind", r.Command)
	}
	return nil
}

// mustKeepLocks leaves out the outage, which is longer than a lease.
func mustKeepLocks(r record, conditions faultConditions) bool {
	conditions.spareClients = false
	return r.Variant == "disk" && r.Load != "outage" && conditions == tableConditions
}

// losesByChance reports whether so many packets are lost that a holder's renewals can fail until its time to stop.
func losesByChance(r record, conditions faultConditions) bool {
	return r.Load == "heavy-loss" && !conditions.spareClients
}

// judgeLossesByChance judges such trials together. A few changes of leader in a row spoil one trial in three,
// while members that repeat their packets too slowly spoil all.
func judgeLossesByChance(measured results, conditions faultConditions) error {
	const fewLocks = 3
	var trials, good int
	for _, r := range measured {
		if mustKeepLocks(r, conditions) && losesByChance(r, conditions) {
			trials++
			if lost, _ := r.figure("lost"); lost <= fewLocks {
				good++
			}
		}
	}
	if 4*good < trials {
		return fmt.Errorf("heavy-loss: ticketing on disk lost more than %d locks in %d of %d trials", fewLocks, trials-good, trials)
	}
	return nil
}
