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
	// Asked are the kinds that the plan was drawn from.
	Asked []Kind
	// Script carries out KindScript. verb is "inject" or "heal", and n counts from 1.
	Script func(ctx context.Context, verb string, n int) error
	// Log gets one line per event.
	Log io.Writer

	KeyPrefix    string // see workload.Options
	OnlyVersion2 bool
	DialHTTP     func(ctx context.Context, n int) (net.Conn, error)
	Sources      []Source
}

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
	PowerLoss(n int) error
	FillDisk(n int) error
	FreeDisk(n int) error
	FreezeDisk(n int) error
	ThawDisk(n int) error
	WaitsForDisk(n int) bool
	FlipByte(n int, seed uint64) (where string, err error)
	Wipe(ctx context.Context, n int) error
	Snapshot(n int) error
	Revert(n int) error
	StartCopy(n int) error
	CopyLog(n int) string
	RemoveCopy(n int) error
	SkewClock(n int, rate float64, jump time.Duration) error
	StepWallClock(by time.Duration) error
}
