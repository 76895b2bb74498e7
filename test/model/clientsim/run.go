package clientsim

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// lastCallsTime is how long the calls that are open when the users stop may go on, before they are cancelled.
const lastCallsTime = 25 * second

// Run is a plan that has been played.
type Run struct {
	Findings  []Finding
	Simulated time.Duration

	plan  *Plan
	trace trace
}

// Play runs p in a bubble of virtual time.
func Play(t *testing.T, p *Plan) *Run {
	run := &Run{plan: p}
	defer seedRuntime(p.Seed)()
	synctest.Test(t, func(*testing.T) {
		w := newWorld(p)
		w.locked(w.begin)
		stop := make(chan struct{})
		defer close(stop)
		go w.run(stop)

		time.Sleep(p.usersStop)
		for _, h := range w.hosts {
			h.running.Wait()
		}
		time.Sleep(p.releaseBound() + second)
		var isAnyKeyTaken bool
		if w.locked(func() { isAnyKeyTaken = len(w.judge.table.grants) > 0 }); isAnyKeyTaken {
			time.Sleep(longestLease)
		}
		w.locked(func() {
			run.Findings = slices.Clone(w.judge.findings)
			run.Simulated = w.now()
			run.trace = slices.Clone(w.trace)
		})
		for _, h := range w.hosts {
			h.process.cancel()
			h.process.client.Close()
		}
	})
	return run
}

func (w *world) begin() {
	for _, m := range w.members {
		m.start()
	}
	for _, h := range w.hosts {
		h.start()
	}
	for i := range w.plan.faults {
		f := &w.plan.faults[i]
		w.at(f.at, func() { w.inject(f) })
	}
	w.judge.sample()
}

// First returns the first finding of that kind, if there is one.
func (r *Run) First(kind string) (f Finding, ok bool) {
	if i := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Kind() == kind }); i >= 0 {
		return r.Findings[i], true
	}
	return Finding{}, false
}

// shrinkTries is how many runs a smaller plan gets. Without a user or a fault, all later random choices differ.
const shrinkTries = 4

// Shrink returns a run that still has a finding of that kind, with as few of the faults and users of r as it can find.
func Shrink(t *testing.T, r *Run, kind string) *Run {
	keepIfAlike := func(smaller Plan) bool {
		for range shrinkTries {
			run := Play(t, new(smaller))
			if _, ok := run.First(kind); ok {
				r = run
				return true
			}
			smaller.Seed += 1 << 32
		}
		return false
	}
	for hasShrunk := true; hasShrunk; {
		hasShrunk = false
		for i := len(r.plan.users) - 1; i >= 0; i-- {
			smaller := *r.plan
			smaller.users = slices.Delete(slices.Clone(smaller.users), i, i+1)
			hasShrunk = keepIfAlike(smaller) || hasShrunk
		}
		for i := len(r.plan.faults) - 1; i >= 0; i-- {
			smaller := *r.plan
			smaller.faults = slices.Delete(slices.Clone(smaller.faults), i, i+1)
			hasShrunk = keepIfAlike(smaller) || hasShrunk
		}
	}
	return r
}
