package main

import (
	"context"
	"slices"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/kit/cluster"
)

// failover kills the leaders of idle clusters in turn, and measures the time until
// the next grant.
func (c *comparison) failover(p part) (records results, err error) {
	gaps, err := inTurn(p.servers, c.size.kills, (*server).failOver)
	for i, ms := range gaps {
		records = append(records, c.trialRecord(p, p.servers[i], p.name, map[string]any{"p50_ms": benchmarks.Median(ms), "max_ms": slices.Max(ms), "gaps_ms": ms}))
	}
	return records, err
}

// failOver kills the leader, and restarts it once another node grants locks.
func (s *server) failOver() (ms float64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	leader, err := benchmarks.Leader(s.protocol(), s.Addrs())
	if err != nil {
		return 0, err
	}
	number, killed := slices.Index(s.Addrs(), leader)+1, time.Now()
	if err := s.Kill(number); err != nil {
		return 0, err
	}
	granted, err := benchmarks.FirstGrant(ctx, s.protocol(), slices.Concat(s.Addrs()[:number-1], s.Addrs()[number:]))
	if err != nil {
		return 0, err
	}
	err = s.Start(number)
	// Unlike etcd, ticketd logs its ready line before it has rejoined the cluster.
	if members, ok := s.nodes.(*cluster.Cluster); ok && err == nil {
		err = cluster.Poll(ctx, func() bool { return members.Ready(ctx, number) })
	}
	return 1000 * granted.Sub(killed).Seconds(), err
}
