package main

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"ticketing/test/kit/cluster"
)

// These parts give both sides the same security: TLS on all connections, or on none.
// Each has one kind of store, so that only few servers idle beside the two that are compared.
const (
	equalDisk   = "equal-disk"
	equalMemory = "equal-memory"
	fastExt4    = "fast-ext4"
	fastXFS     = "fast-xfs"
)

// fileSystems are those of the parts that model a fast disk.
var fileSystems = map[string]string{fastExt4: "ext4", fastXFS: "xfs"}

// The targets of these parts, beside etcd and the single Redis, which have no TLS.
const (
	membersWithTLS       = "members-tls"
	membersWithoutTLS    = "members-plain"
	threeRedisWithTLS    = "three-redis-tls"
	threeRedisWithoutTLS = "three-redis-plain"
)

func (c *comparison) equalParts(names ...string) (parts []part) {
	for _, name := range names {
		// They take turns in this order, which keeps the two sides of each ratio close in time.
		servers := slices.Concat(
			c.equalRedis(name, threeRedisWithTLS),
			[]*server{c.equalMembers(name, membersWithTLS)},
			c.equalRedis(name, threeRedisWithoutTLS),
			[]*server{
				c.equalMembers(name, membersWithoutTLS),
				c.pipelinedRedis(),
				c.loadedBy(c.etcd(3), "go", theirGoLoad+"etcd", 1),
			})
		for _, s := range servers {
			s.loads = equalLoadsOf(name, s.target)
			if s.ioThreads { // they cannot help one caller
				s.loads = slices.DeleteFunc(s.loads, func(l load) bool { return l == goAlone })
			}
		}
		servers = slices.DeleteFunc(servers, func(s *server) bool { return len(s.loads) == 0 })
		parts = append(parts, part{name, besideRivals, c.manyRoundsOf(c.size.briefLength), pinned(servers)})
	}
	return parts
}

// manyRoundsOf makes more rounds than usual, with runs of the given length. The speed of a virtual machine
// changes within seconds, so many short runs resolve a small difference better in the same time.
func (c *comparison) manyRoundsOf(length time.Duration) func(part) (results, error) {
	return func(p part) (results, error) {
		usual := c.size
		defer func() { c.size = usual }()
		c.size.rounds = c.size.manyRounds
		c.size.length = length
		return c.completeRounds(p)
	}
}

// equalMembers have secrets if they have TLS.
func (c *comparison) equalMembers(part, target string) *server {
	s := &server{target: target, command: "three nodes of ticketd serve --cluster=NAME --data-dir=DIR"}
	if part == equalMemory {
		s.command = fmt.Sprint("three nodes of ticketd serve --cluster=NAME --members=LIST --memory --max-lease=", libraryLease)
	}
	if target == membersWithTLS {
		s.adminSecret = rand.Text()
		s.command += ", with secrets, and TLS"
	}
	s.create = func() (_ nodes, err error) {
		options := cluster.Options{Program: c.program("ticketd"), Nodes: 3}
		if target == membersWithTLS {
			if options, err = c.secureOptions(s); err != nil {
				return nil, err
			}
		}
		if part == equalMemory {
			options.MaxLeaseInMemory = libraryLease
		}
		if err := s.stores.create(c.scratch, options.Nodes); err != nil {
			return nil, err
		}
		options.Dir, options.Dirs = filepath.Join(c.scratch, target), s.stores.dirs
		return cluster.New(options)
	}
	s.stores.fileSystem = fileSystems[part]
	return c.loadedBy(s, "go", ourGoLoad, 1)
}

// triesIOThreads is false on a small machine. On two processors, I/O threads halve the rate of three Redis.
func triesIOThreads() bool { return runtime.NumCPU() >= 4 }

// equalRedis returns three Redis without I/O threads, and perhaps three with. The faster count.
func (c *comparison) equalRedis(part, target string) (variants []*server) {
	for _, ioThreads := range []bool{true, false} {
		if ioThreads && !triesIOThreads() {
			continue
		}
		var args []string
		if part != equalMemory {
			args = append(args, syncedRedis...)
		}
		if target == threeRedisWithTLS {
			// The cipher is the one that Go prefers. OpenSSL would take a slower one between the servers.
			args = append(args, "--tls-replication", "yes", "--tls-auth-clients", "no", "--tls-ciphersuites", "TLS_AES_128_GCM_SHA256")
		}
		if ioThreads {
			args = append(args, "--io-threads", redisThreads(), "--io-threads-do-reads", "yes")
		}
		s := c.threeRedis(target, args...)
		s.tls = target == threeRedisWithTLS
		s.stores.fileSystem = fileSystems[part]
		if s.ioThreads = ioThreads; ioThreads {
			s.variant += ", " + redisThreads() + " I/O threads"
		}
		variants = append(variants, c.loadedBy(s, "go", theirGoLoad+"replicated", 1))
	}
	return variants
}
