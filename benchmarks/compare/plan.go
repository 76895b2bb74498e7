package main

import (
	"fmt"
	"strings"
	"time"
)

// size is how long a comparison takes, and how much it puts on the servers.
type size struct {
	rounds int
	length time.Duration // of a run
	warm   time.Duration // of the run before the rounds, which warms up
	many   int           // keys held
	idle   int           // connections that do nothing

	manyRounds  int           // replace rounds in the headline
	briefLength time.Duration // replaces length there

	fleet      int           // the most clients of a fleet
	fleetCalm  time.Duration // for which no client must have connected before a fleet counts as complete
	spreadOver time.Duration // in which idle holders connect: whole periods of renewal, so that they renew at an even rate
	reconnect  time.Duration // in which a fleet replaces its connections to a member that has restarted
	handOffs   int           // that are timed for each side, at least

	steady time.Duration // of the load that shows the cliffs
	calm   time.Duration // for which the usual latency is measured, before an event
}

var (
	fullSize = size{
		rounds: 5, length: 800 * time.Millisecond, warm: 400 * time.Millisecond, many: 1_000_000, idle: 10_000,
		manyRounds: 11, briefLength: 250 * time.Millisecond,
		steady: 65 * time.Second, calm: 5 * time.Second,
		fleet: manyHolders, fleetCalm: 6 * time.Second, spreadOver: 4 * renewalPeriod, reconnect: time.Minute, handOffs: 7,
	}
	shortSize = size{
		rounds: 1, length: 200 * time.Millisecond, warm: 50 * time.Millisecond, many: 20_000, idle: 500,
		manyRounds: 1, briefLength: 100 * time.Millisecond,
		steady: 2 * time.Second, calm: time.Second,
		fleet: 50, fleetCalm: 1500 * time.Millisecond, reconnect: time.Second, handOffs: 1,
	}
)

const (
	spareKeys  = 10_000 // for the pairs in flight beside the held keys
	repeatsMax = 2      // of a failed run
)

// load is a run of ticketbench. Its name identifies it in the recorded results.
type load struct {
	name                  string
	conns, pipeline, keys int
	flags                 string // further ones; for a library, the last word of its line
}

func (l load) args() []string {
	args := []string{fmt.Sprint("--conns=", l.conns), fmt.Sprint("--pipeline=", l.pipeline)}
	if l.keys > 0 {
		args = append(args, fmt.Sprint("--keys=", l.keys))
	}
	return append(args, strings.Fields(l.flags)...)
}

var (
	parallel = load{"64 connections", 64, 1, 0, ""}
	deep     = load{"16 connections, 128 in flight on each", 16, 128, 0, ""}
)

// Regimes: the durability that all servers of a part provide.
const (
	inMemory   = "in memory: lost with the process"
	overTLS    = "in memory, over TLS"
	onDisk     = "on disk: synced before the answer"
	threeNodes = "three nodes, on one disk"

	besideRivals = "each server with its own durability"
)

// part is a measurement on servers that run at the same time.
type part struct {
	name, regime string
	measure      func(part) (results, error)
	servers      []*server
}

func (c *comparison) maxKeys() string { return fmt.Sprint("--max-keys=", c.size.many+spareKeys) }
