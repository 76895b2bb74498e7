package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"ticketing/benchmarks"
)

// size is how long a comparison takes, and how much it puts on the servers.
type size struct {
	rounds int
	length time.Duration // of a run
	warm   time.Duration // of the run before the rounds, which does not count
	many   int           // keys held, against fewKeys
	idle   int           // connections that do nothing
	kills  int           // of leaders
}

var (
	fullSize  = size{rounds: 5, length: 5 * time.Second, warm: time.Second, many: 1_000_000, idle: 10_000, kills: 20}
	shortSize = size{rounds: 1, length: 500 * time.Millisecond, warm: 100 * time.Millisecond, many: 20_000, idle: 500, kills: 2}
	guardSize = size{rounds: 3, length: 700 * time.Millisecond, warm: 200 * time.Millisecond}
)

const (
	fewKeys     = benchmarks.TimeoutKeys
	spareKeys   = 10_000 // for the pairs in flight beside the held keys
	spareConns  = 1000   // that Redis accepts beside the idle ones
	repeatsMax  = 2      // of a failed run
	commitBytes = 128    // roughly what one request adds to a log
)

// load is a run of ticketbench. Its name identifies it in the recorded results.
type load struct{ name, flags string }

func (l load) at(rate float64) load {
	return load{l.name, fmt.Sprintf("%s --rate=%.0f", l.flags, max(rate, 1))}
}

var (
	serial    = load{"one at a time", "--conns=1 --pipeline=1"}
	parallel  = load{"64 connections", "--conns=64 --pipeline=1"}
	pipelined = load{"64 connections, 16 in flight on each", "--conns=64 --pipeline=16"}
	deep      = load{"16 connections, 128 in flight on each", "--conns=16 --pipeline=128"}
	contended = load{"64 connections contending for 8 keys", "--conns=64 --pipeline=1 --keys=8"}

	hotFew  = load{"10 connections contending for one key", "--conns=10 --pipeline=1 --keys=1"}
	hotMany = load{"200 connections contending for one key", "--conns=200 --pipeline=1 --keys=1"}

	tried = load{"half of the acquires find the key held and do not wait", "--conns=64 --pipeline=16 --vain=50"}
	// waited goes at a fixed rate: in a closed loop all would soon wait for the
	// same second to pass.
	waited = load{"20,000 acquires per second, half of which time out after 1 s", "--conns=64 --pipeline=256 --vain=50 --vain-wait=1s --rate=20000"}

	half = load{"open loop at 50 % of its maximum", "--conns=64 --pipeline=64"}
	most = load{"open loop at 80 % of its maximum", "--conns=64 --pipeline=64"}
)

// shapes are the loads that every server gets.
var shapes = []load{serial, parallel, pipelined, deep}

// Names of the memory measurements.
const (
	heldMemory = "memory of the held keys"
	idleMemory = "memory of idle connections"
)

// Regimes: the durability that all servers of a part provide.
const (
	inMemory   = "in memory: lost with the process"
	onDisk     = "on disk: synced before the answer"
	threeNodes = "three nodes, on one disk"
)

// part is a measurement on servers that run at the same time.
type part struct {
	name, regime string
	measure      func(part) (results, error)
	servers      []*server
}

func (c *comparison) parts() []part {
	memory := []string{"--memory"}
	large := []string{"--memory", fmt.Sprint("--max-keys=", c.size.many+spareKeys)}
	durable := []string{"--data-dir=" + filepath.Join(c.scratch, "ticketd")}
	redisMemory := []string{"--save", "", "--appendonly", "no"}
	redisDurable := []string{"--save", "", "--appendonly", "yes", "--appendfsync", "always"}
	all := append(slices.Clone(shapes), contended)
	return []part{
		{"memory", inMemory, c.closedAndOpen, []*server{c.ticketd(memory, all...), c.redis(redisMemory, all...), c.echo(shapes...)}},
		{"disk", onDisk, c.closedAndOpen, []*server{c.ticketd(durable, all...), c.redis(redisDurable, all...), c.etcd(1, shapes...), disk(serial)}},
		{"three", threeNodes, c.closedAndOpen, []*server{c.ticketdCluster(shapes...), c.etcd(3, shapes...)}},
		{"hot", inMemory, c.rounds, []*server{c.ticketd(memory, serial, hotFew, hotMany), c.redis(redisMemory, serial, hotFew, hotMany)}},
		{"vain", inMemory, c.withHeldKeys, []*server{c.ticketd(memory, tried, waited).holding(fewKeys), c.redis(redisMemory, tried).holding(fewKeys)}},
		{"held", inMemory, c.withHeldKeys, []*server{
			c.ticketd(large, parallel, pipelined).holding(fewKeys), c.ticketd(large, parallel, pipelined).holding(c.size.many),
			c.redis(redisMemory, parallel, pipelined).holding(fewKeys), c.redis(redisMemory, parallel, pipelined).holding(c.size.many),
		}},
		{"idle", inMemory, c.idle, []*server{c.ticketd(memory), c.redis(redisMemory)}},
		{"failover", threeNodes, c.failover, []*server{c.ticketdCluster(), c.etcd(3)}},
		{"expiry", threeNodes, c.trial, nil},
		{"storm", threeNodes, c.trial, nil},
	}
}
