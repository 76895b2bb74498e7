package jepsen

import (
	"context"
	"io"
	"net"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen/record"
	"ticketing/jepsen/workload"
)

// Options configure a run.
type Options struct {
	Plan      Plan
	Seed      uint64   // of what the clients draw
	Workloads []string // out of workload.Names
	Clients   int
	Secret    []byte // that clients must know
	// MaxLease is the nodes' --max-lease, or 0 if they have none. A cluster in memory has one.
	MaxLease time.Duration
	InMemory bool
	// Attached says that somebody else runs the cluster.
	Attached bool
	// HasQuota says that the clients may be told "busy".
	HasQuota bool
	// Asked are the kinds that the plan was drawn from.
	Asked []Kind
	// Impossible says for other kinds why the run cannot have them.
	Impossible map[Kind]string
	// Operator carries out KindMembers.
	Operator Operator
	// Script carries out KindScript.
	Script Script
	// Log gets one line per event.
	Log io.Writer

	KeyPrefix    string // see workload.Options
	OnlyVersion2 bool
	Addrs        map[string]int
	DialHTTP     func(ctx context.Context, n int) (net.Conn, error)
	Sources      []Source
}

// Script injects or heals a fault of the user's. verb is "inject" or "heal", n counts from 1, and leader is the
// node that was last seen to lead. It returns what it has done in a few words, or "".
type Script func(ctx context.Context, verb string, n, leader int) (string, error)

// Source contributes to the record. It is called at the start of a run, and finish is
// called before the run is judged.
type Source func(start time.Time) (finish func(*record.Run) error, err error)

// Cluster is the nodes of a run, numbered from 1, and what can be done to them.
// Package testbed has the real one. Any goroutine calls it, but no two of them
// change the same node at a time.
type Cluster interface {
	workload.Cluster
	Leader(ctx context.Context) (int, error)
	Status(ctx context.Context, n int) (api.Status, error)
	Log(n int) string
	// Sync returns when something more is on the disk under all nodes.
	Sync() error

	Start(n int) error
	Kill(n int) error
	Stop(n int) error
	UseOldProgram(n int, old bool)
	Running(n int) bool
	Pause(n int) error
	Resume(n int) error
	Suspended(n int) bool
	Cut(from, to int) error
	Heal(from, to int) error
	Delay(from, to int, d time.Duration) error
	Reset(from, to int) error
	Silence(from, to int) error
	Disturbed() (delayed, discarded, reset int64)
	LosePackets(percent int, spared ...int) error
	LostPackets() (int64, error)
	PowerLoss(n int) error
	FillDisk(n int) error
	FreeDisk(n int) error
	FreezeDisk(n int) error
	ThawDisk(n int) error
	WaitsForDisk(n int) bool
	FlipByte(n int, seed uint64) (where string, err error)
	Wipe(ctx context.Context, n int) error
	Refound(n int) error
	Snapshot(n int) error
	Revert(n int) error
	SnapshotDisks(nodes ...int) error
	RevertDisk(n int) error
	StartCopy(n int) error
	CopyLog(n int) string
	RemoveCopy(n int) error
	SkewClock(n int, rate float64, jump time.Duration) error
	StepWallClock(by time.Duration) error
}

// Operator changes the members with the commands of the manual. One goroutine calls it, but for
// ExitCode. Each node has two sets of addresses, and is "away" at the second one.
//
// A command is tried once. It is killed when ctx ends. If takenUp is not nil, it is called at
// most once, from any goroutine, when the leader has begun to act on the command.
type Operator interface {
	// Join makes a store for node n, by way of node via. The node is not started.
	Join(ctx context.Context, n, via int, away, replaces bool, takenUp func()) error
	Remove(ctx context.Context, nodes []int, takenUp func()) error
	Move(ctx context.Context, n int, away bool, takenUp func()) error
	Lead(ctx context.Context, n int, takenUp func()) error

	// Members returns the list in force at node n.
	Members(ctx context.Context, n int) (api.MemberList, error)
	// ExitCode is that of the last process of node n, which must have ended.
	ExitCode(n int) int
	// Discard deletes the store of node n, which must not run.
	Discard(n int) error
	// Announce makes size the cluster's Size, so that clients try that many nodes.
	Announce(size int)
}
