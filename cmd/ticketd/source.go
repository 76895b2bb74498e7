package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/admin"
	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/loop"
	"ticketing/node"
	"ticketing/storage"
)

// source supplies the HTTP API with data, read in short calls on the event loop.
type source struct {
	set     *metrics.Set
	log     *logger
	started time.Time
	monitor *admin.Monitor
	member  *membership // nil: a standalone server
	// running is nil until the server has started.
	running atomic.Pointer[runningServer]
	// stopping is set once shutdown has begun.
	stopping atomic.Bool
}

// runningServer holds the parts that exist only between startup and shutdown.
type runningServer struct {
	replica *replica
	server  *loop.Server
}

var errStarting = errors.New("the server is starting")

func (s *source) admin() admin.Source {
	src := admin.Source{
		Ready: s.ready, Metrics: s.metrics, Status: s.monitor.Status, Rates: s.monitor.Rates,
		Locks: s.locks, Waiters: s.waiters, History: s.history, Watch: s.watch,
		Release: s.release, Upgrade: s.upgrade,
	}
	if s.member != nil {
		src.Replace = s.replace
	}
	return src
}

// loopSnapshot is the node's state, copied on the event loop.
type loopSnapshot struct {
	node   node.Status
	now    lock.Time
	up     []bool
	rules  node.Rules
	places api.Places
	table  tableMetrics
	// fallbacks are the addresses at which members are connected in place of their own.
	fallbacks []string
}

// onLoop runs f on the event loop and returns its result. f must be quick.
func onLoop[T any](ctx context.Context, l *runningServer, f func() T) (found T, err error) {
	got := make(chan T, 1) // a visit that comes too late must not write to what we return
	if err := l.server.Do(ctx, func() { got <- f() }); err != nil {
		return found, err
	}
	return <-got, nil
}

// visit copies the node's state.
func (l *runningServer) visit(ctx context.Context) (loopSnapshot, error) {
	return onLoop(ctx, l, func() loopSnapshot {
		n := l.replica.node
		return loopSnapshot{n.Status(), n.LogTime(), n.Up(), n.Rules(), showPlaces(n.Table()), readTableMetrics(n), l.server.Fallbacks()}
	})
}

func (s *source) ready(ctx context.Context) error {
	_, notReady := s.health(ctx)
	return notReady
}

// health reports whether the server is alive, and if it is not ready, why. A server
// that waits for its disk or for a majority is alive: a restart would not help it.
func (s *source) health(ctx context.Context) (alive bool, notReady error) {
	l := s.running.Load()
	if l == nil {
		return false, errStarting
	}
	if err := l.replica.health.fault(); err != nil {
		return true, err
	}
	v, err := l.visit(ctx)
	switch {
	case err == nil:
		return true, s.readiness(&v.node)
	case l.replica.store != nil && l.replica.store.Waiting() > 0:
		return true, errors.New("event loop is not responding: it is waiting for the disk")
	}
	return false, fmt.Errorf("event loop is not responding: %w", err)
}

// readiness returns nil if the node can serve or redirect clients, or the reason why
// not. It leaves the store aside, because a follower forwards HTTP lock calls without it.
func (s *source) readiness(n *node.Status) error {
	switch {
	case s.stopping.Load():
		return errors.New("the server is stopping")
	case s.member == nil && !n.Serving:
		return errStarting
	case s.member == nil:
		return nil
	}
	return memberReady(n)
}

// memberReady returns nil if a member leads or follows a live leader. A leader without
// a majority stops its heartbeats within an election timeout.
func memberReady(n *node.Status) error {
	role := n.Consensus.Role
	switch {
	case n.Serving, role == consensus.RoleFollower && n.Consensus.Leader != 0:
		return nil
	case n.RejectedBy != 0:
		return fmt.Errorf("node %d rejects this store as a stale copy, so this node takes no part: "+
			"if it is a second process, stop it; otherwise replace the store", n.RejectedBy)
	case role == consensus.RoleLeader:
		return errors.New("leader has lost contact with a majority")
	case role == consensus.RoleLearner:
		return errors.New("not a voting member yet: waiting for the other members, or for \"ticket replace-store\"")
	}
	return errors.New("no leader")
}

func (s *source) status(ctx context.Context) (api.Status, error) {
	l := s.running.Load()
	if l == nil {
		return api.Status{}, errStarting
	}
	v, err := l.visit(ctx)
	if err != nil {
		return api.Status{}, cmp.Or(l.replica.health.fault(), err)
	}
	return s.describe(l, &v), nil
}

// describe puts a copy of the node's state into the terms of the HTTP API.
func (s *source) describe(l *runningServer, v *loopSnapshot) api.Status {
	n := &v.node
	status := api.Status{
		Version:    version,
		Rules:      api.Rules(v.rules),
		Places:     v.places,
		Mode:       storage.ModeSingle.String(),
		Node:       1,
		Role:       storage.ModeSingle.String(),
		Leader:     l.server.Addr().String(),
		Ready:      true,
		Ballot:     fmt.Sprintf("%d.%d", n.Consensus.Ballot.Round, n.Consensus.Ballot.Node),
		Commit:     uint64(n.Consensus.Commit),
		Applied:    uint64(n.Consensus.Applied),
		LogTimeS:   seconds(v.now),
		Keys:       n.Keys,
		Reserved:   n.Reserved,
		Waiters:    n.Waiters,
		Conns:      n.Conns,
		LastToken:  n.LastToken,
		WaitsTotal: n.Waits,
		UptimeS:    time.Since(s.started).Seconds(),
		Durable:    l.replica.store != nil,

		Fingerprint: hexFingerprint(s.member),
	}
	if err := cmp.Or(l.replica.health.fault(), s.readiness(n)); err != nil {
		status.Ready, status.NotReady = false, err.Error()
	}
	if m := s.member; m != nil {
		status.Mode, status.Cluster, status.Node = storage.ModeCluster.String(), m.cluster, int(m.self)
		status.Role, status.Leader, status.LeaderHTTP = n.Consensus.Role.String(), n.Leader, m.httpOf(n.Consensus.Leader)
	}
	status.Members = s.members(&status, v)
	for _, d := range n.Digests {
		status.Digests = append(status.Digests, api.Digest{Index: uint64(d.Slot), Hash: fmt.Sprintf("%016x", d.Hash)})
	}
	return status
}

// metrics writes all metrics. The node's are missing if the event loop hangs, and most of
// the store's if the disk does.
func (s *source) metrics(ctx context.Context, w io.Writer) {
	s.set.WritePrometheus(w)
	metrics.WriteCounterUint64(w, "ticketd_log_lines_dropped_total", s.log.out.dropped.Load())
	if l := s.running.Load(); l != nil {
		if v, err := l.visit(ctx); err == nil {
			writeNodeMetrics(w, &v.node, v.now)
			v.table.write(w, v.node.Serving)
			if s.member != nil {
				writeClusterMetrics(w, &v.node, api.Assess(s.describe(l, &v).Members))
			}
		}
		if l.replica.store != nil {
			writeStoreMetrics(w, l.replica.health)
		}
	}
	metrics.WriteProcessMetrics(w)
}

func seconds(t lock.Time) float64 { return float64(t) / float64(time.Second) }
