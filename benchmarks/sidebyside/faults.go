package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/cluster"
)

// failover kills the leaders of idle clusters in turn, and measures the time until
// the next grant.
func (c *comparison) failover(p part) (records results, err error) {
	gaps := make([][]float64, len(p.servers))
	for range c.size.kills {
		for i, s := range p.servers {
			gap, err := s.failOver()
			if err != nil {
				return nil, fmt.Errorf("%s: %w", s.target, err)
			}
			gaps[i] = append(gaps[i], float64(gap)/float64(time.Millisecond))
		}
	}
	for i, s := range p.servers {
		r := c.record(p, s, p.name)
		r.Command = fmt.Sprintf("SIGKILL the leader and wait for a grant, %d times (benchmarks.FirstGrant)", c.size.kills)
		r.Trial = map[string]any{"p50_ms": median(gaps[i]), "max_ms": slices.Max(gaps[i]), "gaps_ms": gaps[i]}
		c.logf("failover, %s: %s", s.target, figures(r.Trial))
		records = append(records, r)
	}
	return records, nil
}

// failOver kills the leader, and restarts it once another node grants locks.
func (s *server) failOver() (time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	leader, err := benchmarks.Leader(s.target, s.Addrs())
	if err != nil {
		return 0, err
	}
	number, killed := slices.Index(s.Addrs(), leader)+1, time.Now()
	if err := s.Kill(number); err != nil {
		return 0, err
	}
	granted, err := benchmarks.FirstGrant(ctx, s.target, slices.Concat(s.Addrs()[:number-1], s.Addrs()[number:]))
	if err != nil {
		return 0, err
	}
	err = s.Start(number)
	// Unlike etcd, ticketd logs its ready line before it has rejoined the cluster.
	if members, ok := s.nodes.(*cluster.Cluster); ok && err == nil {
		err = cluster.Poll(ctx, func() bool { return members.Ready(ctx, number) })
	}
	return granted.Sub(killed), err
}

// trial runs the program benchmarks/trials.
func (c *comparison) trial(p part) (results, error) {
	var out struct{ Result map[string]any }
	if err := outputJSON(&out, c.program("trials"), c.program("ticketd"), p.name); err != nil {
		return nil, err
	}
	r := c.record(p, c.ticketdCluster(), p.name)
	r.Command, r.Trial = "trials ticketd "+p.name, out.Result
	c.logf("%s: %s", p.name, figures(r.Trial))
	return results{r}, nil
}
