package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"ticketing/test/cluster"
)

// These parts of the group "rivals" give both sides the same security: TLS on all connections, or on none.
// Each has one kind of store, so that only few servers idle beside the two that are compared.
const (
	equalDisk   = "equal-disk"
	equalMemory = "equal-memory"
	equalFiles  = "equal-files" // the stores are files in memory, which stand for a very fast disk
)

// The targets of these parts, beside etcd and the single Redis, which have no TLS.
const (
	membersWithTLS       = "members-tls"
	membersWithoutTLS    = "members-plain"
	threeRedisWithTLS    = "three-redis-tls"
	threeRedisWithoutTLS = "three-redis-plain"
)

func (c *comparison) equalParts() (parts []part) {
	for _, name := range []string{equalDisk, equalMemory, equalFiles} {
		// They take turns in this order, which keeps the two sides of each ratio close in time.
		servers := slices.Concat(
			c.equalRedis(name, threeRedisWithTLS),
			[]*server{c.equalMembers(name, membersWithTLS)},
			c.equalRedis(name, threeRedisWithoutTLS),
			[]*server{
				c.equalMembers(name, membersWithoutTLS),
				c.loadedBy(c.oneRedis(), "go", theirGoLoad+"redislock", 1),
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
		parts = append(parts, part{name, besideRivals, c.shortRounds, pinned(servers)})
	}
	return parts
}

// shortRounds makes more rounds than usual, and shorter ones. The speed of a virtual machine changes within
// seconds, so that resolves a small difference better in the same time.
func (c *comparison) shortRounds(p part) (results, error) {
	usual := c.size
	defer func() { c.size = usual }()
	c.size.rounds = c.size.manyRounds
	c.size.length = c.size.briefLength
	return c.completeRounds(p)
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
		if options.Dir, err = c.newStoreDir(s); err != nil {
			return nil, err
		}
		return cluster.New(options)
	}
	s.storesInMemory = part == equalFiles
	return c.loadedBy(s, "go", ourGoLoad, 1)
}

// equalRedis returns three Redis without I/O threads, and three with. The faster count.
func (c *comparison) equalRedis(part, target string) (variants []*server) {
	for _, ioThreads := range []bool{true, false} {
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
		s.storesInMemory = part == equalFiles
		if s.ioThreads = ioThreads; ioThreads {
			s.variant += ", " + redisThreads() + " I/O threads"
		}
		variants = append(variants, c.loadedBy(s, "go", theirGoLoad+"replicated", 1))
	}
	return variants
}

// newStoreDir makes the directory for the stores of s, which its stop removes.
func (c *comparison) newStoreDir(s *server) (_ string, err error) {
	parent := "/dev/shm"
	if !s.storesInMemory {
		parent, err = filepath.Abs(c.scratch)
	}
	var makeErr error
	s.storeDir, makeErr = os.MkdirTemp(parent, "ticketing-bench-")
	return s.storeDir, errors.Join(err, makeErr)
}
