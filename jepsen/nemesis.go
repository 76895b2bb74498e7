package jepsen

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ticketing/jepsen/record"
)

// clients are those at work, as far as faults go.
type clients interface {
	Kill(k int)
	Blackhole(k int, on bool)
}

// nemesis carries a plan out.
type nemesis struct {
	cluster Cluster
	clients clients
	diary   *diary
	holds   *holds

	mu   sync.Mutex
	errs []error // of the harness: what could not be done
}

// carryOut does all that is planned, and returns at the plan's end or when ctx is
// done, with everything undone.
func (m *nemesis) carryOut(ctx context.Context, p Plan) error {
	for i, r := range p.Rounds {
		var faults sync.WaitGroup
		for _, f := range r.Faults {
			faults.Go(func() { m.fault(ctx, f) })
		}
		faults.Wait()
		m.calm(ctx, i+1, r)
		if ctx.Err() != nil {
			break
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return errors.Join(append(m.errs, ctx.Err())...)
}

// calm lets the rest of a round pass. It is a calm phase if all faults were undone
// in time for everything to settle, and the machine itself was no fault.
func (m *nemesis) calm(ctx context.Context, number int, r Round) {
	late := m.diary.now() > int64(r.Calm)
	m.rest(ctx, r.Calm)
	from := m.diary.now()
	stood := m.rest(ctx, r.End)
	switch {
	case ctx.Err() != nil:
	case stood > standsStill:
		m.diary.tell("round %d has no calm phase: this machine stalled for %v", number, stood)
	case late:
		m.diary.tell("round %d has no calm phase: its faults were healed too late", number)
	default:
		m.diary.write(record.Event{From: from, Until: m.diary.now(), Kind: record.CalmKind, What: fmt.Sprintf("round %d: calm phase, no faults", number)})
	}
}

// rest waits until so much of the run is over, and returns for how long the
// machine's processors or its disk stood still meanwhile, at most. It records the
// stalls, so that the cluster is not blamed for them.
func (m *nemesis) rest(ctx context.Context, t time.Duration) (longest time.Duration) {
	for now := time.Since(m.diary.start); now < t && ctx.Err() == nil; {
		next := min(now+beatInterval, t)
		m.until(ctx, next)
		if err := m.cluster.Sync(); err != nil {
			m.failed("probe the disk", err)
		}
		now = time.Since(m.diary.start)
		longest = max(longest, now-next)
		if now-next >= stallLeast {
			m.diary.write(record.Event{From: int64(next), Until: int64(now), Kind: record.StallKind, What: "the test machine stalled"})
		}
	}
	return longest
}

// until waits until so much of the run is over.
func (m *nemesis) until(ctx context.Context, t time.Duration) {
	timer := time.NewTimer(time.Until(m.diary.start.Add(t)))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// fault does one thing, and undoes it.
func (m *nemesis) fault(ctx context.Context, f Fault) {
	if m.until(ctx, f.From); ctx.Err() != nil {
		return
	}
	nodes := m.targets(ctx, f)
	if f.Kind.takesNode() {
		if nodes = m.holds.take(nodes); len(nodes) == 0 {
			m.diary.tell("skipped, because the node already has a fault: %v", f)
			return
		}
		defer m.holds.give(nodes)
	}
	e := record.Event{From: m.diary.now(), Kind: string(f.Kind), Nodes: nodes, What: f.String()}
	m.diary.tell("injecting: %v %v", f, nodes)
	err := m.inflict(ctx, f, nodes)
	m.until(ctx, f.Until)
	err = errors.Join(err, m.undo(ctx, f, nodes))
	e.Until = m.diary.now()
	m.diary.write(e)
	m.diary.tell("healed: %v %v", f, nodes)
	if err != nil {
		m.failed(f.String(), err)
	}
}

func (m *nemesis) failed(what string, err error) {
	m.diary.tell("failed: %s: %v", what, err)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.errs = append(m.errs, fmt.Errorf("%s: %w", what, err))
}

// targets are the nodes that a fault hits; none, if it is not about nodes. Where the
// order matters the leader is the last.
func (m *nemesis) targets(ctx context.Context, f Fault) []int {
	switch {
	case f.Kind == KindClient || f.Kind == KindWallClock:
		return nil
	case f.AtLeader:
		return []int{m.leader(ctx)}
	case len(f.Nodes) > 0:
		return f.Nodes
	}
	var all []int
	for n := 1; n <= m.cluster.Size(); n++ {
		all = append(all, n)
	}
	if f.Stall > 0 { // see power
		leader := m.leader(ctx)
		all = append(slices.Delete(all, leader-1, leader), leader)
	}
	return all
}

// leader is who leads, or any node if nobody is known to in time.
func (m *nemesis) leader(ctx context.Context) int {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	n, err := m.cluster.Leader(ctx)
	if err != nil {
		return 1
	}
	return n
}

// holds is which nodes a fault holds that stops a process or its disk. While one
// does, the end of the process is that fault's doing.
type holds struct {
	mu   sync.Mutex
	held map[int]bool
	gone map[int]bool // ended by itself, which is known by now
}

func newHolds() *holds { return &holds{held: map[int]bool{}, gone: map[int]bool{}} }

// take returns those of nodes that nothing holds yet, and holds them.
func (h *holds) take(nodes []int) (taken []int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, n := range nodes {
		if !h.held[n] {
			h.held[n] = true
			delete(h.gone, n)
			taken = append(taken, n)
		}
	}
	return taken
}

func (h *holds) give(nodes []int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, n := range nodes {
		delete(h.held, n)
	}
}

// ended reports, once, that a node which nothing holds does not run.
func (h *holds) ended(n int, running func() bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.held[n] || h.gone[n] || running() {
		return false
	}
	h.gone[n] = true
	return true
}
