package jepsen

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// injection is a fault that has begun.
type injection struct {
	err error // of beginning it
	// effect says what the fault was seen to cause; "": nothing yet.
	effect func() string
	heal   func() error // nil: there is nothing to undo
}

// inject begins a fault of some nodes.
func (m *nemesis) inject(ctx context.Context, f Fault, nodes []int) injection {
	if f.Kind.wipes() && !m.allVote(ctx) {
		m.eventLog.logf("skipped, because not all nodes are healthy: %v", f)
		return finished("", nil)
	}
	switch f.Kind {
	case KindKill, KindKillAll:
		return injection{each(nodes, m.cluster.Kill), m.ended(nodes), func() error { m.start(nodes...); return nil }}
	case KindKillMajority:
		return m.killMajority(ctx, f, nodes)
	case KindStop:
		return m.stopAndStart(nodes)
	case KindPause:
		return injection{each(nodes, m.cluster.Pause), anyNode(nodes, m.cluster.Suspended, "stood still"), onEach(nodes, m.cluster.Resume)}
	case KindPower:
		return injection{m.power(ctx, f, nodes), m.ended(nodes), func() error { m.powerIsBack(ctx, f, nodes); return nil }}
	case KindDiskFull:
		return injection{each(nodes, m.cluster.FillDisk), m.ended(nodes), m.repair(nodes, m.cluster.FreeDisk)}
	case KindDiskFreeze:
		late := anyNode(nodes, m.cluster.WaitsForDisk, "waited for a write")
		return injection{each(nodes, m.cluster.FreezeDisk), late, m.repair(nodes, m.cluster.ThawDisk)}
	case KindPartition, KindSlowLinks, KindResetLinks, KindSilentHop:
		return m.disturbLinks(ctx, f, f.Cuts(nodes[0], m.cluster.Size()))
	case KindLostPackets:
		return injection{m.cluster.LosePackets(f.LossPercent), m.lostPackets, func() error { return m.cluster.LosePackets(0) }}
	case KindWipe:
		return finished(fmt.Sprintf("node %d rejoined with an empty store", nodes[0]), m.wipe(ctx, nodes[0]))
	case KindCorrupt:
		return finished(m.corrupt(ctx, nodes[0], f.Seed))
	case KindCopy:
		return m.startCopies(ctx, nodes)
	case KindRevert:
		return finished(m.revert(ctx, nodes[0]))
	case KindWipeAll:
		return finished(m.wipeAll(ctx))
	case KindRestoreAll:
		return finished(m.restoreAll(ctx))
	case KindRevertAll:
		return finished(m.revertAll(ctx))
	case KindRevertAllButOne:
		return finished(m.revertAllButOne(ctx, f))
	case KindUpgrade:
		return finished(m.rollBackAndUpgrade(ctx, f, nodes), nil)
	case KindClock:
		bend := func(n int) error { return m.cluster.SkewClock(n, f.Rate, f.Jump) }
		return injection{each(nodes, bend), m.loggedRate(nodes, f.Rate), onEach(nodes, func(n int) error { return m.cluster.SkewClock(n, 1, 0) })}
	case KindWallClock:
		stepped := wallClockStep()
		return injection{m.cluster.StepWallClock(f.Jump), stepped, func() error { return m.cluster.StepWallClock(-f.Jump) }}
	case KindClient:
		return m.disturbClient(f)
	case KindClientPause:
		effect, resume := m.clients.Pause()
		return injection{nil, effect, resume}
	case KindScript:
		return m.runScript(ctx, nodes)
	}
	panic(fmt.Sprintf("BUG: a fault of kind %q", f.Kind))
}

// finished is a fault that has healed itself.
func finished(effect string, err error) injection {
	return injection{err: err, effect: func() string { return effect }}
}

func (m *nemesis) disturbLinks(ctx context.Context, f Fault, links [][2]int) injection {
	c := m.cluster
	onLinks := func(do func(from, to int) error) error { return eachLink(links, do) }
	delay := func(d time.Duration) error { return onLinks(func(from, to int) error { return c.Delay(from, to, d) }) }
	counted := m.countedByProxies(f.Kind)
	switch f.Kind {
	case KindSlowLinks:
		return injection{delay(f.Delay), counted, func() error { return delay(0) }}
	case KindResetLinks:
		return injection{onLinks(c.Reset), counted, nil}
	case KindSilentHop: // only the members can heal it, by dialling again
		return injection{onLinks(c.Silence), counted, nil}
	}
	return injection{onLinks(c.Cut), func() string { return lostContact(m.statuses(ctx), links) }, func() error { return onLinks(c.Heal) }}
}

func (m *nemesis) disturbClient(f Fault) injection {
	if f.From == f.Until { // tried until the client has a connection
		return injection{effect: func() string { return sayIf(m.clients.Kill(f.Client), "its connection was reset") }}
	}
	m.clients.Blackhole(f.Client, true)
	return injection{
		effect: func() string { return sayIf(m.clients.HeldUp(f.Client), "a request was held up") },
		heal:   func() error { m.clients.Blackhole(f.Client, false); return nil },
	}
}

// runScript numbers the user's faults from 1. No two of them overlap.
func (m *nemesis) runScript(ctx context.Context, nodes []int) injection {
	m.scripts++
	call := func(ctx context.Context, verb string) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, repairTimeout)
		defer cancel()
		description, err := m.script(ctx, verb, m.scripts, int(m.eventLog.leader.Load()))
		if err != nil {
			m.abort() // a member may be down for good, and the next fault would take the majority
		}
		return description, err
	}
	before := m.soFar()
	trouble := m.anyTrouble(ctx)
	description, err := call(ctx, "inject")
	effect := func() string {
		seen := trouble()
		if seen == "" || description == "" {
			return seen
		}
		return description + ": " + seen
	}
	return injection{err, effect, func() error {
		_, err := call(context.WithoutCancel(ctx), "heal")
		m.scripted = m.scripted.with(m.soFar().without(before))
		m.startIfDown(nodes...)
		if m.memory != nil {
			// A node that the script has restarted gets its vote back in planned changes of the leader.
			// They belong to the fault, and would be violations in a calm phase.
			m.allVote(ctx)
		}
		return err
	}}
}

// power cuts the nodes' power. With a stall, the disks of all but the last node are
// frozen first. If those acknowledge entries without writing them, only the last node
// has what it reported to clients.
func (m *nemesis) power(ctx context.Context, f Fault, nodes []int) (err error) {
	if f.Stall > 0 {
		err = each(stalled(nodes), m.cluster.FreezeDisk)
		m.waitUntil(ctx, m.now()+f.Stall)
	}
	return errors.Join(err, each(nodes, m.cluster.PowerLoss))
}

// powerIsBack starts nodes again. After a stall the last comes when the others have
// had time to agree without it.
func (m *nemesis) powerIsBack(ctx context.Context, f Fault, nodes []int) {
	if f.Stall == 0 || len(nodes) == 1 {
		m.start(nodes...)
		return
	}
	m.start(stalled(nodes)...)
	m.waitUntil(ctx, m.now()+lastComesAfter)
	m.start(nodes[len(nodes)-1])
}

// stalled are the nodes whose disks are frozen: all but the last, or the only one.
func stalled(nodes []int) []int { return nodes[:max(1, len(nodes)-1)] }

// repair heals a fault of disks, over which the nodes may have exited.
func (m *nemesis) repair(nodes []int, disk func(n int) error) func() error {
	return onEach(nodes, func(n int) error {
		defer m.startIfDown(n)
		return disk(n)
	})
}

// each does something to all nodes at once.
func each(nodes []int, do func(n int) error) error {
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { errs[i] = do(n) })
	}
	all.Wait()
	return errors.Join(errs...)
}

func eachLink(links [][2]int, do func(from, to int) error) (err error) {
	for _, link := range links {
		err = errors.Join(err, do(link[0], link[1]))
	}
	return err
}

func onEach(nodes []int, do func(n int) error) func() error {
	return func() error { return each(nodes, do) }
}
