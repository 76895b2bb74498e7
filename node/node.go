package node

import (
	"fmt"

	"ticketing/consensus"
	"ticketing/lock"
)

// Config is fixed for the life of a Node.
type Config struct {
	// Consensus is handed on; its Start is filled in from Settings.
	Consensus consensus.Config
	// Settings decide answers; they go into the log with the first entry of
	// each reign. Their Version is the newest that this node knows.
	Settings lock.Settings
	Upgrade  UpgradeConfig
	// PingInterval is how long another member may be quiet before it is pinged.
	// 0: never, and none counts as up.
	PingInterval consensus.Mono
	// MaxInflight is how many requests of one connection may be unanswered:
	// above it an acquire gets B at once.
	MaxInflight int
	// Addresses are the members' as clients know them, by NodeID-1. Nil in
	// single mode.
	Addresses []Address
}

// Node is one replica. One goroutine at a time may call it.
type Node struct {
	cfg   Config
	core  *consensus.Core
	table *lock.Table
	conns conns
	batch batch

	others  []member
	upgrade upgrade

	// proposed are the entries of this reign that are not applied yet, in order.
	proposed []proposal

	// reign is the ballot under which this node leads, zero while it does not.
	reign consensus.Ballot
	// leader is who was last announced to the clients.
	leader   consensus.NodeID
	draining bool
	// handsOver: a draining node leads, or did so when it was told to end.
	handsOver bool
	// handOverBy is until when a draining leader waits for the next one. 0:
	// leadership has not been offered to the others.
	handOverBy consensus.Mono
	// drained: everything that could be answered has been, and the rest has
	// been told no_leader.
	drained bool

	now       consensus.Mono // clock of this round
	lastEntry consensus.Mono // when an entry was last proposed
	lastSweep consensus.Mono
	pace      expirePace

	// lost is why the log can't be followed any further; see Output.Err.
	lost error

	// routing is set while an entry is applied whose answers have someone to
	// go to.
	routing bool

	snapshot snapshotter
	restorer *lock.Restorer
	digests  digests
	counts   Counts
	taken    consensus.Output
	expires  []byte
}

// New makes a replica of what the store held. chunks are those of
// rec.Snapshot, in order. The error says what is wrong with the snapshot.
func New(cfg Config, rec consensus.Recovered, chunks [][]byte, now consensus.Mono) (*Node, error) {
	table := lock.New()
	if rec.Snapshot != nil {
		restored, err := restore(chunks)
		if err != nil {
			return nil, fmt.Errorf("snapshot at slot %d: %w", rec.Snapshot.Slot, err)
		}
		table = restored
	}
	n := &Node{
		cfg:       cfg,
		others:    otherMembers(&cfg.Consensus),
		table:     table,
		now:       now,
		lastEntry: now,
		lastSweep: now,
	}
	cfg.Consensus.Start = n.leaderStart
	n.core = consensus.New(cfg.Consensus, rec, now)
	return n, nil
}

func restore(chunks [][]byte) (*lock.Table, error) {
	r := lock.NewRestorer()
	for i, chunk := range chunks {
		if err := r.Add(chunk); err != nil {
			return nil, fmt.Errorf("chunk %d: %w", i, err)
		}
	}
	return r.Table()
}

// Persisted says that the write seq and all before it are durable.
func (n *Node) Persisted(seq uint64) { n.core.Persisted(seq) }

// ChunkRead answers a ChunkRead of an Output. The node keeps data.
func (n *Node) ChunkRead(r consensus.ChunkRead, data []byte) { n.core.ChunkRead(r, data) }

// Serving reports whether requests are answered here: this node leads, its own
// LeaderStart is applied, and it is not draining.
func (n *Node) Serving() bool {
	return !n.draining && n.core.Leading() && n.core.State().Mark == n.reign
}

// lazy reports whether an expired key is taken over by the next acquire: single
// mode.
func (n *Node) lazy() bool { return n.cfg.Settings.Lazy }
