package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ticketing/test/kit/cluster"
)

// The group "rivals" compares three members with TLS and a secret with what users would run instead, each through a
// client library. The rows of matchups.go and equalrows.go say what is measured, so nothing is measured that no table shows.
const (
	rivalsGo      = "rivals-go"
	rivalsJava    = "rivals-java"
	rivalsPython  = "rivals-python"
	rivalsDistant = "rivals-distant"
)

// The targets of these parts, beside "redis", "etcd" and "zookeeper".
const (
	membersOnDisk    = "ticketd"
	threeRedisSynced = "three-redis-synced"
	pipelinedRedis   = "pipelined-redis"
)

// The programs that load a server from Go. That of the rivals needs the name of a workload.
const (
	ourGoLoad   = "bin/ours -keys=own do"
	theirGoLoad = "bin/rivals -keys=own "
)

// javaWarmUps is high because ZooKeeper's three servers have to be compiled too.
const javaWarmUps = 15

func (c *comparison) rivalParts() []part {
	distantServers := c.goServers()
	for _, s := range distantServers {
		s.putBehindProxies()
	}
	return append(c.equalParts(equalDisk, equalMemory),
		c.rivalPart(rivalsGo, c.goServers()),
		c.rivalPart(rivalsDistant, distantServers),
		c.rivalPart(rivalsJava, []*server{
			c.loadedBy(c.zooKeeper(), "java", "java Load curator", javaWarmUps),
			c.loadedBy(c.secureCluster(membersOnDisk), "java", "java Load ticketlock", javaWarmUps),
			c.loadedBy(c.oneRedis(), "java", "java Load redisson", javaWarmUps),
		}),
		c.rivalPart(rivalsPython, []*server{
			c.loadedBy(c.secureCluster(membersOnDisk), "python", pythonLoad+"ticketlock", 3),
			c.loadedBy(c.oneRedis(), "python", pythonLoad+"redis-py", 3),
		}),
	)
}

// pipelinedRedis is one Redis whose client shares a connection among its goroutines, as ours does.
func (c *comparison) pipelinedRedis() *server {
	s := c.oneRedis()
	s.target = pipelinedRedis
	return c.loadedBy(s, "go", theirGoLoad+"rueidis", 1)
}

// goServers take turns in this order, which keeps the two sides of each row close in time.
func (c *comparison) goServers() []*server {
	return []*server{
		c.loadedBy(c.threeRedis(threeRedisSynced, syncedRedis...), "go", theirGoLoad+"replicated", 1),
		c.loadedBy(c.secureCluster("baseline"), "go-baseline", "bin/ours-baseline -keys=own do", 1),
		c.loadedBy(c.secureCluster(membersOnDisk), "go", ourGoLoad, 1),
		c.loadedBy(c.oneRedis(), "go", theirGoLoad+"redislock", 1),
		c.pipelinedRedis(),
	}
}

// rivalPart has those of the servers that some row needs. A baseline gets the loads of the members on disk.
func (c *comparison) rivalPart(name string, servers []*server) part {
	for _, s := range servers {
		s.loads = loadsOf(name, s.target)
		if s.target == "baseline" && c.ticketdProgram("baseline") != "" {
			s.loads = loadsOf(name, membersOnDisk)
		}
	}
	servers = slices.DeleteFunc(servers, func(s *server) bool { return s.loads == nil })
	return part{name, besideRivals, c.completeRounds, pinned(servers)}
}

// completeRounds returns records only if every server has run each of its loads in every round. Otherwise the sides
// of a row would come from different rounds, or a table would lack the very row that went badly.
func (c *comparison) completeRounds(p part) (results, error) {
	if err := awaitClusters(p.servers); err != nil {
		return nil, err
	}
	records, err := c.rounds(p)
	if err != nil {
		return nil, err
	}
	for _, s := range p.servers {
		for _, l := range s.loads {
			found := records.best(key{p.name, l.name, s.target})
			if found == nil || len(found[0].Runs) != c.size.rounds {
				return nil, fmt.Errorf("%s, %s: no pair finished in some round; is the machine busy?", serverNames[s.target], l.name)
			}
		}
	}
	return records, nil
}

// awaitClusters waits until the members of each cluster vote, and until those in memory grant locks.
func awaitClusters(servers []*server) error {
	ctx, cancel := context.WithTimeout(context.Background(), libraryLease+time.Minute)
	defer cancel()
	for _, s := range servers {
		if members, ok := s.nodes.(*cluster.Cluster); ok {
			if err := members.AwaitSettled(ctx); err != nil {
				return fmt.Errorf("%s: %w", s.target, err)
			}
		}
	}
	return nil
}
