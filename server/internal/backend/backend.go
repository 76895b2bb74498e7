// Package backend connects the HTTP handlers of admin and gateway to a running node. It reads
// the node's state in short calls on the event loop, puts it into the terms of the HTTP API,
// and proposes an operator's changes.
//
// The HTTP ports open before the store does, so a Backend exists before its node. reach.go is
// the only way from one to the other, and answers "starting" while there is no node.
package backend

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
	"ticketing/internal/logqueue"
	"ticketing/internal/memberlist"
	"ticketing/loop"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// Config configures a Backend.
type Config struct {
	Version string           // of the program
	Member  *memberlist.List // nil: a standalone server
	Durable bool             // the server has a store
	DataDir string
	Log     *logqueue.Logger
	Metrics *metrics.Set
	// Describe adds the Vitals and Settings that the server knows, and the node does not. It is called
	// only after Attach, on any goroutine.
	Describe func(*api.Status)
	// Clients has the names and their quotas.
	Clients *credentials.Clients
	// Memory is nil except in a cluster in memory.
	Memory *Memory
}

// Backend answers the questions of the HTTP handlers about one node. It is safe for concurrent
// use.
type Backend struct {
	cfg      Config
	started  time.Time
	monitor  *admin.Monitor
	quotaLog quotaLog
	feeds    feeds
	attached atomic.Pointer[Replica] // read only by replica
	stopping atomic.Bool

	startReason atomic.Pointer[string] // see ExplainStart
}

// Replica holds the parts that exist only between startup and shutdown.
type Replica struct {
	Node  *node.Node // may only be used on the loop
	Loop  *loop.Server
	Store *StoreHealth // nil without a store
}

// New returns a Backend that answers "starting" until Attach.
func New(cfg Config) *Backend {
	b := &Backend{cfg: cfg, started: time.Now(), feeds: feeds{}}
	b.monitor = admin.NewMonitor(b.status)
	return b
}

// Attach makes the backend answer from a running replica.
func (b *Backend) Attach(r *Replica) { b.attached.Store(r) }

// BeginStop makes the server report that it is not ready, while it still answers.
func (b *Backend) BeginStop() { b.stopping.Store(true) }

// Detach keeps new requests away from the replica. Call it before closing the store.
func (b *Backend) Detach() { b.attached.Store(nil) }

// Monitor samples the status, for rates and the age of problems, until ctx ends.
func (b *Backend) Monitor(ctx context.Context) { b.monitor.Run(ctx.Done()) }

// Status returns what GET /status shows.
func (b *Backend) Status(ctx context.Context) (api.Status, error) { return b.monitor.Status(ctx) }

// Source returns the backend in the form that the admin handlers take.
func (b *Backend) Source() admin.Source {
	src := admin.Source{
		Ready: b.Ready, Serving: b.serving, Metrics: b.metrics, Status: b.Status, Rates: b.monitor.Rates,
		Locks: b.Locks, Waiters: b.waiters, History: b.history, Story: b.story, Watch: b.watch, Usage: b.usage,
		Waiting:      b.waiting,
		ReservedKeys: b.reservedKeys,
		Release:      b.release, PreviewBulk: b.previewBulk, ReleaseBulk: b.releaseBulk, Upgrade: b.upgrade,
	}
	if b.cfg.Member != nil {
		src.Members, src.ChangeMembers, src.Replace = b.memberList, b.changeMembers, b.replace
	}
	return src
}
