package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ticketing/test/cluster"
)

// The ordinary caller takes one lock at a time, through its client's one call, from three members with TLS and a secret.
// These parts measure what goals.go lists.
const (
	ordinaryGo     = "ordinary-go"
	ordinaryPython = "ordinary-python"
	ordinaryJava   = "ordinary-java"
	ordinaryDisk   = "ordinary-disk"
)

var pythonProcesses = load{"Python, 16 processes", 1, 16, 0, "processes"}

// ordinaryParts have only the servers and the loads that the given goals need.
func (c *comparison) ordinaryParts(goals []goal) (parts []part) {
	for _, ofPart := range groupBy(goals, func(g goal) string { return g.part }) {
		p := part{ofPart[0].part, threeInMemory, c.roundsOnceSettled, nil}
		if p.name == ordinaryDisk {
			p.regime = threeNodes
		}
		for _, s := range c.ordinaryServers(p.name) {
			for _, g := range ofPart {
				if (s.target == "ticketd" || s.target == g.peer) && !slices.Contains(s.loads, g.load) {
					s.loads = append(s.loads, g.load)
				}
			}
			if s.loads != nil {
				p.servers = append(p.servers, s)
			}
		}
		pinned(p.servers)
		parts = append(parts, p)
	}
	return parts
}

// ordinaryServers has ticketd in the middle where there are several peers, so that its runs are close in time to theirs.
func (c *comparison) ordinaryServers(part string) []*server {
	switch part {
	case ordinaryGo:
		return []*server{
			c.relayedEcho(),
			c.loadedBy(c.secureClusterInMemory(), "go", goDo, 1),
			c.loadedBy(c.oneRedis(), "go", goRedislock, 1),
		}
	case ordinaryPython:
		return []*server{
			c.loadedBy(c.secureClusterInMemory(), "python", pythonLoad+"ticketlock", 3),
			c.loadedBy(c.oneRedis(), "python", pythonLoad+"redis-py", 3),
		}
	case ordinaryJava:
		return []*server{
			c.loadedBy(c.secureClusterInMemory(), "java", "java Load ticketlock", javaWarmUps),
			c.loadedBy(c.oneRedis(), "java", "java Load redisson", javaWarmUps),
		}
	}
	return []*server{
		c.loadedBy(c.secureCluster(release130), "go-1.3.0", "bin/ours-1.3.0 -keys=own do", 1),
		c.loadedBy(c.secureCluster("ticketd"), "go", goDo, 1),
		c.syncedEcho(),
		c.loadedBy(c.oneRedis(), "go", goRedislock, 1),
	}
}

// roundsOnceSettled first waits until the members of each cluster vote, and until those in memory grant locks.
func (c *comparison) roundsOnceSettled(p part) (results, error) {
	ctx, cancel := context.WithTimeout(context.Background(), libraryLease+time.Minute)
	defer cancel()
	for _, s := range p.servers {
		if members, ok := s.nodes.(*cluster.Cluster); ok {
			if err := members.AwaitSettled(ctx); err != nil {
				return nil, fmt.Errorf("%s: %w", s.target, err)
			}
		}
	}
	return c.rounds(p)
}
