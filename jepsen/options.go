package jepsen

import (
	"context"
	"io"
	"time"

	"ticketing/admin"
	"ticketing/jepsen/work"
)

// Options say what a run is.
type Options struct {
	Plan      Plan
	Seed      uint64   // of what the clients draw
	Workloads []string // out of work.Names
	Clients   int
	Secret    []byte // that clients must know
	// Log is told what happens, a line each.
	Log io.Writer
}

// Cluster is the nodes of a run, numbered from 1, and what can be done to them.
// Package ground has the real one. Any goroutine calls it, but no two of them
// change the same node at a time.
type Cluster interface {
	work.Ground
	Leader(ctx context.Context) (int, error)
	Status(ctx context.Context, n int) (admin.Status, error)
	Log(n int) string
	// Sync returns when something more is on the disk under all nodes.
	Sync() error

	Start(n int) error
	Kill(n int) error
	Running(n int) bool
	Pause(n int) error
	Resume(n int) error
	Cut(from, to int) error
	Mend(from, to int) error
	Delay(from, to int, d time.Duration) error
	Reset(from, to int) error
	PowerLoss(n int) error
	FillDisk(n int) error
	FreeDisk(n int) error
	FreezeDisk(n int) error
	ThawDisk(n int) error
	Wipe(ctx context.Context, n int) error
	BendClock(n int, rate float64, jump time.Duration) error
	StepWallClock(by time.Duration) error
}
