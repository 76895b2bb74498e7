package jepsen

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ticketing/internal/api"
	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
)

// startCopies starts a copy of each node beside its original.
func (m *nemesis) startCopies(ctx context.Context, nodes []int) injection {
	m.copied.Store(true)
	reachedOthers := func(n int) bool { return metMember.MatchString(m.cluster.CopyLog(n)) }
	return injection{
		err:    each(nodes, func(n int) error { return m.startCopy(ctx, n) }),
		effect: anyNode(nodes, reachedOthers, "had a copy that reached a member"),
		heal: onEach(nodes, func(n int) error {
			if log := m.cluster.CopyLog(n); panicIn(log) != nil {
				m.eventLog.exit(n, "has a copy that crashed", log)
			}
			return m.cluster.RemoveCopy(n)
		}),
	}
}

// startCopy reserves node n only for its snapshot. Other faults may then stop the
// original, and the members must still not take the copy for its next process.
func (m *nemesis) startCopy(ctx context.Context, n int) error {
	if err := cluster.Poll(ctx, func() bool { return m.reserved.take([]int{n}) }); err != nil {
		return err
	}
	err := m.cluster.Snapshot(n)
	m.reserved.give([]int{n})
	if err != nil {
		return err
	}
	return m.cluster.StartCopy(n)
}

// checkWholeAfterCopies records a violation if members still miss an original although
// its copy is gone. Clients would not notice before the next member fails. No fault may
// be active.
func (m *nemesis) checkWholeAfterCopies(ctx context.Context) {
	if !m.copied.Swap(false) {
		return
	}
	var of map[int]api.Status
	links := allLinks(m.allNodes())
	whole := func() bool {
		of = m.statuses(ctx)
		return lostContact(of, links) == ""
	}
	if m.poll(ctx, healthPatience, whole) || ctx.Err() != nil {
		return
	}
	for _, link := range links {
		if lost := lostContact(of, [][2]int{link}); lost != "" {
			m.eventLog.note(record.MisjudgedKind, link[:1], "the copies are gone, but "+lost)
		}
	}
}

// revert takes the leader back to a snapshot of its disk, and then replaces its store.
// The incarnation stays the same, so only the position in the log gives it away.
//
// As many followers as can be spared lag: they are down from before the snapshot, and
// would form a majority with the reverted node. The other followers are the witnesses.
func (m *nemesis) revert(ctx context.Context, n int) (effect string, err error) {
	followers := slices.Delete(m.allNodes(), n-1, n)
	half := len(followers) / 2
	lagging, witnesses := followers[:half], followers[half:]
	if err := cluster.Poll(ctx, func() bool { return m.reserved.take(lagging) }); err != nil {
		return "", err
	}
	defer m.reserved.give(lagging)
	defer m.startIfDown(append([]int{n}, lagging...)...)

	if err := errors.Join(each(lagging, m.cluster.Kill), m.cluster.Snapshot(n)); err != nil {
		return "", err
	}
	if !m.outdateSnapshot(ctx, witnesses) {
		return "", nil // nobody could detect this revert
	}
	if err := m.cluster.Revert(n); err != nil {
		return "", err
	}
	err = m.checkReverted(ctx, n, lagging, witnesses)
	return fmt.Sprintf("node %d started on an old snapshot, and got a new store", n), errors.Join(err, m.wipe(ctx, n))
}

// outdateSnapshot reports whether the witnesses have heard a hello from after the
// snapshot. Hellos travel in line with entries, so the second batch proves its arrival.
func (m *nemesis) outdateSnapshot(ctx context.Context, witnesses []int) bool {
	applyMore := func() bool {
		before := m.statuses(ctx)
		return m.poll(ctx, effectPatience, func() bool {
			now := m.statuses(ctx)
			return !slices.ContainsFunc(witnesses, func(w int) bool { return before[w].Role == "" || now[w].Applied <= before[w].Applied })
		})
	}
	if !applyMore() {
		return false
	}
	m.waitUntil(ctx, m.now()+helloRepeated)
	return applyMore()
}

// checkReverted starts the reverted node n, which a witness must reject. It then starts
// the lagging nodes out of the witnesses' reach, so that they could serve only with n.
func (m *nemesis) checkReverted(ctx context.Context, n int, lagging, witnesses []int) error {
	m.start(n)
	ready := func() bool { return m.statuses(ctx)[n].Ready }
	rejected := func() bool { return staleStore.MatchString(sinceLastStart(m.cluster.Log(n))) }
	m.poll(ctx, healthPatience, func() bool { return rejected() || ready() })
	if !rejected() {
		if ctx.Err() == nil {
			m.eventLog.note(record.MisjudgedKind, []int{n}, fmt.Sprintf("node %d runs on an old snapshot, and was not rejected", n))
		}
		m.start(lagging...)
		return nil
	}
	links := bothWays(lagging, witnesses)
	err := eachLink(links, m.cluster.Cut)
	m.start(lagging...)
	if m.poll(ctx, electionsTried, ready) {
		m.eventLog.note(record.MisjudgedKind, []int{n}, fmt.Sprintf("node %d was rejected as stale, and serves with a lagging node", n))
	}
	return errors.Join(err, eachLink(links, m.cluster.Heal))
}
