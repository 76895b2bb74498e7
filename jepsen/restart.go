package jepsen

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
)

// start restarts nodes, all at once. A failure is the server's and not the harness's,
// so it goes into the history.
func (m *nemesis) start(nodes ...int) {
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			if err := m.cluster.Start(n); err != nil {
				m.exited(n, "failed to restart", err)
				return
			}
			m.eventLog.note(record.StartKind, []int{n}, fmt.Sprintf("node %d restarted", n))
			if m.memory != nil {
				m.memory.noteStart(n)
			}
		})
	}
	all.Wait()
}

// startIfDown starts nodes that a fault may have ended. No fault excuses a panic.
func (m *nemesis) startIfDown(nodes ...int) {
	down := slices.DeleteFunc(slices.Clone(nodes), m.cluster.Running)
	for _, n := range down {
		if log := m.cluster.Log(n); panicIn(log) != nil {
			m.eventLog.exit(n, "crashed during a fault", log)
		}
	}
	m.start(down...)
}

func (m *nemesis) exited(n int, how string, err error) {
	if failure, ok := errors.AsType[*cluster.ProcessError](err); ok {
		err = failure.Err // the event quotes the log itself
	}
	m.eventLog.exit(n, fmt.Sprintf("%s (%v)", how, err), m.cluster.Log(n))
}

// allVote waits until every node is a working member. Otherwise a lost store could not
// be replaced, and might be the second.
func (m *nemesis) allVote(ctx context.Context) bool {
	return m.allRun() && m.poll(ctx, healthPatience, func() bool {
		of := m.statuses(ctx)
		return !slices.ContainsFunc(m.allNodes(), func(n int) bool { return of[n].Role != "leader" && of[n].Role != "follower" })
	})
}

func (m *nemesis) wipe(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	return m.cluster.Wipe(ctx, n)
}

// corrupt flips a byte in a store, and replaces the store if the node refuses it. A
// node that starts stays in the cluster, where the checks show whether the byte mattered.
func (m *nemesis) corrupt(ctx context.Context, n int, seed uint64) (effect string, err error) {
	where, err := m.cluster.FlipByte(n, seed)
	if err != nil {
		m.startIfDown(n)
		return "", err
	}
	refusal := m.cluster.Start(n)
	if refusal == nil {
		m.eventLog.note(record.StartKind, []int{n}, fmt.Sprintf("node %d restarted and found no corruption (flipped: %q)", n, where))
		return "", nil
	}
	if log := m.cluster.Log(n); panicIn(log) != nil || !refusedStore.MatchString(lastProcess(log)) {
		m.exited(n, "did not report the flipped "+where+" as corruption", refusal)
	}
	return fmt.Sprintf("node %d refused to start with %s flipped, and got a new store", n, where), m.wipe(ctx, n)
}

// rollBackAndUpgrade restarts the nodes one by one with the old program, and then
// with the new one. Each mix of programs runs for a share of the fault's time.
func (m *nemesis) rollBackAndUpgrade(ctx context.Context, f Fault, nodes []int) (effect string) {
	share, served := f.length()/time.Duration(2*len(nodes)), 0
	for _, old := range []bool{true, false} {
		for _, n := range nodes {
			if ctx.Err() != nil {
				return ""
			}
			next := m.now() + share
			if err := m.cluster.Stop(n); err != nil {
				m.exited(n, "did not stop cleanly", err)
			}
			m.cluster.UseOldProgram(n, old)
			m.start(n)
			if m.poll(ctx, rejoinPatience, func() bool { return m.statuses(ctx)[n].Ready }) && old {
				served++
			}
			m.waitUntil(ctx, next)
		}
	}
	return sayIf(served > 0, "%d nodes were ready with the old program before the upgrade", served)
}
