package jepsen

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"ticketing/jepsen/record"
)

// inflict begins a fault of some nodes. A wipe it also ends.
func (m *nemesis) inflict(ctx context.Context, f Fault, nodes []int) error {
	c := m.cluster
	switch f.Kind {
	case KindKill, KindKillAll:
		return each(nodes, c.Kill)
	case KindPause:
		return each(nodes, c.Pause)
	case KindPartition:
		return m.links(f, nodes, c.Cut)
	case KindSlowLinks:
		return m.links(f, nodes, func(from, to int) error { return c.Delay(from, to, f.Delay) })
	case KindResetLinks:
		return m.links(f, nodes, c.Reset)
	case KindPower:
		return m.power(ctx, f, nodes)
	case KindDiskFull:
		return each(nodes, c.FillDisk)
	case KindDiskFreeze:
		return each(nodes, c.FreezeDisk)
	case KindWipe:
		ctx, cancel := context.WithTimeout(ctx, wipeTimeout)
		defer cancel()
		return each(nodes, func(n int) error { return c.Wipe(ctx, n) })
	case KindClock:
		return each(nodes, func(n int) error { return c.BendClock(n, f.Rate, f.Jump) })
	case KindClient:
		if f.From == f.Until {
			m.clients.Kill(f.Client)
		} else {
			m.clients.Blackhole(f.Client, true)
		}
		return nil
	case KindWallClock:
		return c.StepWallClock(f.Jump)
	}
	panic(fmt.Sprintf("BUG: a fault of kind %q", f.Kind))
}

// undo ends a fault.
func (m *nemesis) undo(ctx context.Context, f Fault, nodes []int) error {
	c := m.cluster
	switch f.Kind {
	case KindKill, KindKillAll:
		return each(nodes, m.start)
	case KindPower:
		return m.powerIsBack(ctx, f, nodes)
	case KindPause:
		return each(nodes, c.Resume)
	case KindPartition:
		return m.links(f, nodes, c.Mend)
	case KindSlowLinks:
		return m.links(f, nodes, func(from, to int) error { return c.Delay(from, to, 0) })
	case KindDiskFull:
		return errors.Join(each(nodes, c.FreeDisk), each(nodes, m.startIfDown))
	case KindDiskFreeze:
		return errors.Join(each(nodes, c.ThawDisk), each(nodes, m.startIfDown))
	case KindClock:
		return each(nodes, func(n int) error { return c.BendClock(n, 1, 0) })
	case KindClient:
		if f.From != f.Until {
			m.clients.Blackhole(f.Client, false)
		}
	case KindWallClock:
		return c.StepWallClock(-f.Jump)
	}
	return nil
}

// power takes the power from nodes. With a stall the disks of all but the last
// stand still for so long before: what they have acknowledged meanwhile and not
// written, the last has answered, and is the only one that has it.
func (m *nemesis) power(ctx context.Context, f Fault, nodes []int) error {
	var errs []error
	if f.Stall > 0 {
		errs = append(errs, each(stalled(nodes), m.cluster.FreezeDisk))
		m.until(ctx, time.Since(m.diary.start)+f.Stall)
	}
	return errors.Join(append(errs, each(nodes, m.cluster.PowerLoss))...)
}

// powerIsBack starts nodes again. After a stall the last comes when the others have
// had time to agree without it.
func (m *nemesis) powerIsBack(ctx context.Context, f Fault, nodes []int) error {
	if f.Stall == 0 || len(nodes) == 1 {
		return each(nodes, m.start)
	}
	err := each(stalled(nodes), m.start)
	m.until(ctx, time.Since(m.diary.start)+lastComesAfter)
	return errors.Join(err, m.start(nodes[len(nodes)-1]))
}

// stalled are the nodes whose disks stand still: all but the last, or the one.
func stalled(nodes []int) []int { return nodes[:max(1, len(nodes)-1)] }

// links does something to each link that a fault of links is about.
func (m *nemesis) links(f Fault, nodes []int, do func(from, to int) error) error {
	var errs []error
	for _, link := range f.Cuts(nodes[0], m.cluster.Size()) {
		errs = append(errs, do(link[0], link[1]))
	}
	return errors.Join(errs...)
}

// start starts a node again. One that can't is the servers' fault, not the
// harness's.
func (m *nemesis) start(n int) error {
	if err := m.cluster.Start(n); err != nil {
		m.diary.note(record.ExitKind, []int{n}, fmt.Sprintf("node %d failed to restart: %v", n, err))
		return nil
	}
	m.diary.note(record.StartKind, []int{n}, fmt.Sprintf("node %d restarted", n))
	return nil
}

// startIfDown starts a node again that has ended for want of its disk.
func (m *nemesis) startIfDown(n int) error {
	if m.cluster.Running(n) {
		return nil
	}
	return m.start(n)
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
