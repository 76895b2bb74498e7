package jepsen

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"ticketing/internal/api"
	"ticketing/jepsen/record"
)

// The faults in this file make a cluster on disk forget locks.

// wipeAll lets the nodes found a new cluster.
func (m *nemesis) wipeAll(ctx context.Context) (effect string, err error) {
	return m.forget(ctx, m.allNodes(), m.cluster.Refound, nil)
}

// restoreAll backs up the stores of the stopped nodes, lets the clients work on, and then puts the backups back.
func (m *nemesis) restoreAll(ctx context.Context) (effect string, err error) {
	nodes := m.allNodes()
	err = errors.Join(each(nodes, m.cluster.Kill), each(nodes, m.cluster.Snapshot))
	m.start(nodes...)
	if err != nil {
		return "", err
	}
	if _, err := m.awaitLeader(ctx, grants); err != nil {
		return "", err
	}
	m.waitUntil(ctx, m.now()+backupAge)
	return m.forget(ctx, nodes, m.cluster.Revert, nil)
}

// revertAll takes snapshots of the running nodes' disks, lets the clients work on, and then goes back to the
// snapshots. Only the age of their logs gives them away.
func (m *nemesis) revertAll(ctx context.Context) (effect string, err error) {
	nodes := m.allNodes()
	if err := errors.Join(m.cluster.SnapshotDisks(nodes...), each(nodes, m.cluster.Resume)); err != nil {
		return "", err
	}
	m.waitUntil(ctx, m.now()+snapshotAge)
	return m.forget(ctx, nodes, m.cluster.RevertDisk, nil)
}

// revertAllButOne is revertAll while one node is down or paused, and keeps its store. A paused one also
// remembers a live leader, and has an old seed for its tokens.
//
// That node is a follower, since a leader that wakes up in its own term cannot notice anything. It stops only just
// before the snapshots, since the others would not elect one that lags.
func (m *nemesis) revertAllButOne(ctx context.Context, f Fault) (effect string, err error) {
	leader, err := m.awaitLeader(ctx, grants)
	if err != nil {
		return "", err
	}
	away := m.follower(leader, f.Seed)
	others := slices.Delete(m.allNodes(), away-1, away)
	err = errors.Join(m.cluster.Pause(away), m.cluster.SnapshotDisks(others...))
	bringBack := func() error { return m.cluster.Resume(away) }
	if !f.Paused {
		err, bringBack = errors.Join(err, m.cluster.Kill(away)), func() error { m.start(away); return nil }
	}
	// Their connections must end here. If those brought it a later hello, it would reject the snapshots as stale.
	err = errors.Join(err, each(others, m.cluster.Kill))
	m.start(others...)
	if err != nil {
		return "", errors.Join(err, bringBack())
	}
	m.waitUntil(ctx, m.now()+snapshotAge)
	return m.forget(ctx, others, m.cluster.RevertDisk, bringBack)
}

// forget kills nodes, replaces their stores, and records a loss that lasts until the cluster grants again.
// bringBack, unless it is nil, returns another node to the cluster. That gets a head start, so that it is likely to lead.
func (m *nemesis) forget(ctx context.Context, nodes []int, replace func(n int) error, bringBack func() error) (effect string, err error) {
	before := m.statuses(ctx)[int(m.eventLog.leader.Load())]
	err = each(nodes, m.cluster.Kill)
	loss := record.Event{From: m.eventLog.now(), Kind: record.LossKind, What: "the cluster had forgotten locks"}
	err = errors.Join(err, each(nodes, replace))
	m.eventLog.losses.Add(1)
	if bringBack != nil {
		err = errors.Join(err, bringBack())
		m.waitUntil(ctx, m.now()+headStart)
	}
	m.start(nodes...)
	var first int
	if err == nil {
		first, err = m.awaitLeader(ctx, serves)
	}
	if err == nil {
		_, err = m.awaitLeader(ctx, grants)
	}
	m.waitUntil(ctx, m.now()+restoredOutlast)
	loss.Until = m.eventLog.now()
	m.eventLog.write(loss)
	return sayIf(err == nil, "nodes %v started without their latest locks, of which %d were held, and node %d led first", nodes, before.Keys, first), err
}

func serves(s api.Status) bool { return s.Role == "leader" && s.Ready }
func grants(s api.Status) bool { return serves(s) && s.GrantsInS == 0 }

// awaitLeader returns a node that serves, or one that grants.
func (m *nemesis) awaitLeader(ctx context.Context, does func(api.Status) bool) (leader int, err error) {
	found := m.poll(ctx, repairTimeout, func() bool {
		of := m.statuses(ctx)
		leader = 1 + slices.IndexFunc(m.allNodes(), func(n int) bool { return does(of[n]) })
		return leader != 0
	})
	if !found {
		return 0, cmp.Or(ctx.Err(), errors.New("no leader grants anything"))
	}
	return leader, nil
}
