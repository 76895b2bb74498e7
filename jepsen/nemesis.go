package jepsen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
)

// clients are those at work, as far as faults go.
type clients interface {
	Kill(k int) bool
	Blackhole(k int, on bool)
	HeldUp(k int) bool
	Pause() (effect func() string, resume func() error)
	Troubled() int64
	LateFor() time.Duration
}

// nemesis carries a plan out. What takes longer than planned, as on a busy machine,
// postpones what follows instead of shortening a fault or a calm phase.
type nemesis struct {
	cluster  Cluster
	clients  clients
	eventLog *eventLog
	reserved *nodeReservations
	script   Script
	operator Operator
	memory   *memoryWatch // nil for a cluster on disk
	waits    *waitWatch   // nil for a cluster in memory
	stranded atomic.Bool  // a change of the members has failed half-way
	stalled  atomic.Int64 // for how long the machine has stalled so far
	scripts  int          // injected so far
	scripted stretch      // in which their faults were active
	copied   atomic.Bool  // a copy has run since the last calm phase

	needsRedundancy bool               // the cluster must be able to lose a member after each round
	abort           context.CancelFunc // ends the run early; the reason belongs in errs
	endedEarly      bool               // set when run returns

	mu   sync.Mutex
	errs []error // of the harness: what could not be done
}

// run carries out the plan. It returns at its end, after abort or when parent is done, with every fault
// healed.
func (m *nemesis) run(parent context.Context, p Plan) error {
	ctx, abort := context.WithCancel(parent)
	defer abort()
	m.abort = abort
	var behind time.Duration
	for i, r := range p.Rounds {
		m.faults(ctx, r.Faults, behind)
		name := fmt.Sprint("round ", i+1)
		for range calmTries {
			if m.calm(ctx, name, r, p.Settle) || m.enoughCalm(i+1) {
				break
			}
		}
		if m.needsRedundancy {
			m.checkRedundancy(ctx, name)
		}
		behind = m.now() - r.End
		if m.now() >= p.Length && m.enoughCalm(len(p.Rounds)) && m.ineffective(p) == nil && !hasNewChange(p.Rounds[:i+1], p.Rounds[i+1:]) {
			break // delays have used up the time
		}
	}
	m.repeatIneffective(ctx, p)
	m.endedEarly = ctx.Err() != nil
	m.mu.Lock()
	defer m.mu.Unlock()
	return errors.Join(append(m.errs, parent.Err())...)
}

func (m *nemesis) enoughCalm(rounds int) bool {
	phases, _ := m.eventLog.count(record.CalmKind)
	return phases >= leastCalm(rounds)
}

// ineffective returns a fault of each planned kind that has had no effect yet.
func (m *nemesis) ineffective(p Plan) (faults []Fault) {
	for _, f := range p.firstOfEachKind() {
		if _, effective := m.eventLog.count(f.Kind); effective == 0 {
			faults = append(faults, f)
		}
	}
	return faults
}

// faults injects and heals those of a round. Two that conflict keep their order.
func (m *nemesis) faults(ctx context.Context, faults []Fault, behind time.Duration) {
	if m.memory != nil {
		defer m.watchStalls(ctx)()
	}
	running := make([]sync.WaitGroup, len(faults))
	for i, f := range faults {
		running[i].Go(func() {
			for j, earlier := range faults[:i] {
				if conflict(earlier, f) {
					running[j].Wait()
				}
			}
			m.waitUntil(ctx, f.From+behind)
			m.fault(ctx, f)
		})
	}
	for i := range running {
		running[i].Wait()
	}
}

// repeatIneffective tries the kinds again that have had no effect, one at a time:
// another fault may have hidden it. A script always runs alone anyway.
func (m *nemesis) repeatIneffective(ctx context.Context, p Plan) {
	for try := range uint64(repeatTries) {
		faults := slices.DeleteFunc(m.ineffective(p), KindScript.is)
		if len(faults) == 0 || !m.allRun() || m.stranded.Load() {
			return
		}
		for _, f := range faults {
			f.Seed += try + 1
			m.fault(ctx, f)
			m.waitUntil(ctx, m.now()+apart)
		}
		m.calm(ctx, "extra round", Round{End: calmLeast}, p.Settle)
	}
}

// calm lets the cluster settle and records the calm phase of a round. It returns false
// if the machine itself was a fault.
func (m *nemesis) calm(ctx context.Context, name string, r Round, settle time.Duration) bool {
	if m.memory != nil {
		m.awaitRepair(ctx)
	}
	if m.waitWatchingStalls(ctx, max(r.Calm, m.now()+settle)) > standsStill {
		m.waitWatchingStalls(ctx, m.now()+settle) // the cluster has to recover from that too
	}
	if m.waits != nil {
		m.sitOutWait(ctx)
	}
	from := m.now()
	if stood := m.waitWatchingStalls(ctx, from+r.End-r.Calm); stood > standsStill {
		m.eventLog.logf("%s was not calm: this machine stalled for %v", name, stood)
		return false
	}
	if ctx.Err() == nil {
		m.eventLog.write(record.Event{From: int64(from), Until: m.eventLog.now(), Kind: record.CalmKind, What: name + ": calm phase, no faults"})
	}
	m.checkWholeAfterCopies(ctx)
	return true
}

func (m *nemesis) now() time.Duration { return time.Since(m.eventLog.start) }

// waitWatchingStalls waits until so much of the run has passed, and returns for how long the
// machine's processors or its disk stalled meanwhile, at most. It records the
// stalls, so that the cluster is not blamed for them.
func (m *nemesis) waitWatchingStalls(ctx context.Context, t time.Duration) (longest time.Duration) {
	for now := time.Since(m.eventLog.start); now < t && ctx.Err() == nil; {
		next := min(now+beatInterval, t)
		m.waitUntil(ctx, next)
		if err := m.cluster.Sync(); err != nil {
			m.failed("probe the disk", err)
		}
		now = time.Since(m.eventLog.start)
		longest = max(longest, now-next)
		if now-next >= stallLeast {
			m.stalled.Add(int64(now - next))
			m.eventLog.write(record.Event{From: int64(next), Until: int64(now), Kind: record.StallKind, What: "the test machine stalled"})
		}
	}
	return longest
}

// waitUntil waits until so much of the run has passed.
func (m *nemesis) waitUntil(ctx context.Context, t time.Duration) {
	timer := time.NewTimer(time.Until(m.eventLog.start.Add(t)))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// poll reports whether done comes true within patience.
func (m *nemesis) poll(ctx context.Context, patience time.Duration, done func() bool) bool {
	for end := m.now() + patience; ctx.Err() == nil; m.waitUntil(ctx, m.now()+watchInterval) {
		if is := done(); is || m.now() >= end {
			return is
		}
	}
	return false
}

// fault injects one fault, looks for its effect, and heals it.
func (m *nemesis) fault(ctx context.Context, f Fault) {
	switch {
	case m.stranded.Load():
		return // the plan is made for other members than there are now
	case f.Kind == KindMembers:
		m.changeMembers(ctx, f)
		return
	}
	var nodes []int
	free := func() bool {
		nodes = m.targets(f)
		return !f.Kind.takesNode() || m.reserved.take(nodes)
	}
	if ctx.Err() != nil || cluster.Poll(ctx, free) != nil {
		return
	}
	if f.Kind.takesNode() {
		defer m.reserved.give(nodes)
	}
	from := m.now()
	e := record.Event{From: int64(from), Kind: string(f.Kind), Nodes: nodes, What: f.String()}
	if m.memory != nil {
		e.Silenced = silencedBy(f, nodes, m.cluster.Size())
	}
	m.eventLog.logf("injecting: %v %v", f, nodes)
	in := m.inject(ctx, f, nodes)
	if in.err == nil {
		// At first, what is seen may still be due to the fault before.
		m.waitUntil(ctx, from+f.length()/2)
		m.poll(ctx, f.length()/2+effectPatience, func() bool { e.Effect = in.effect(); return e.Effect != "" })
	}
	m.waitUntil(ctx, from+f.length())
	state := "healed"
	if in.heal != nil {
		if err := in.heal(); err != nil {
			state, in.err = "not healed", errors.Join(in.err, err)
		}
	}
	e.Until = m.eventLog.now()
	m.eventLog.write(e)
	m.eventLog.logf("%s: %v %v: %s", state, f, nodes, cmp.Or(e.Effect, "no effect was seen"))
	if in.err != nil {
		m.failed(f.String(), in.err)
	}
}

func (m *nemesis) failed(what string, err error) {
	m.eventLog.logf("failed: %s: %v", what, err)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.errs = append(m.errs, fmt.Errorf("%s: %w", what, err))
}

// targets are the nodes that a fault hits; none, if it is not about nodes. Where the
// order matters the leader is the last.
func (m *nemesis) targets(f Fault) []int {
	leader := int(m.eventLog.leader.Load())
	switch {
	case f.Kind == KindClient || f.Kind == KindClientPause || f.Kind == KindWallClock:
		return nil
	case f.Kind == KindCorrupt:
		return []int{m.follower(leader, f.Seed)}
	case f.AtLeader:
		return []int{leader}
	case len(f.Nodes) > 0:
		return f.Nodes
	case f.Stall > 0: // see power
		return append(slices.Delete(m.allNodes(), leader-1, leader), leader)
	}
	return m.allNodes()
}

func (m *nemesis) follower(leader int, seed uint64) int {
	followers := slices.Delete(m.allNodes(), leader-1, leader)
	return followers[seed%uint64(len(followers))]
}

func (m *nemesis) allNodes() []int { return numbers(1, m.cluster.Size()) }

// numbers are those from first to last.
func numbers(first, last int) (all []int) {
	for n := first; n <= last; n++ {
		all = append(all, n)
	}
	return all
}

func (m *nemesis) allRun() bool { return m.ended(m.allNodes())() == "" }
