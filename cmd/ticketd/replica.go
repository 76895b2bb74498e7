package main

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/loop"
	"ticketing/node"
	"ticketing/storage"
)

// snapshotBytes is the least log growth between snapshots. It keeps the store small
// and the replay at startup short.
const snapshotBytes = 16 << 20

// snapshotPause between chunks of 256 KiB limits a snapshot to about 10 MB/s, and
// with it the flushes and compactions that follow.
const snapshotPause = 25 * time.Millisecond

// storeFS is the store's file system. Tests replace it to stall the disk.
var storeFS = vfs.Default

// replica is a node with the store under it.
type replica struct {
	node  *node.Node
	store *storage.Store // nil with --memory
	clock func() consensus.MonotonicTime

	health     *storeHealth // nil with --memory
	stopProbes context.CancelFunc
}

// openReplica opens the store and recovers the node from it.
func openReplica(f *serveFlags, m *membership, log *logger) (*replica, error) {
	r := &replica{clock: loop.BootClock}
	var recovered consensus.Recovered
	var chunks [][]byte
	if !f.Memory {
		var err error
		r.store, recovered, chunks, err = storage.Open(f.DataDir, storage.Options{
			Identity: f.identity(),
			Create:   m == nil && !f.RequireStore,
			Logger:   log.Logger,
			OnFatal:  storeFailed(log),
			FS:       storeFS,
		})
		if err != nil {
			return nil, err
		}
		r.health = &storeHealth{r.store, max(diskPatience, f.ElectionTimeout)}
		var probing context.Context
		probing, r.stopProbes = context.WithCancel(context.Background())
		go r.health.probe(probing)
	}
	cfg, err := f.nodeConfig(m, recovered, chunks, log)
	cfg.StoreCondition = r.health.condition
	if err == nil && recovered.Membership != nil {
		_, err = decodeMembershipRecord(recovered.Membership)
	}
	if err == nil {
		r.node, err = node.New(cfg, recovered, chunks, r.clock())
	}
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	return r, nil
}

// storeFailed exits the process: the disk's state is unknown until a restart reads it.
// Acknowledged data is durable.
//
// A server whose store is lost stays up instead, with its writes blocked. Its supervisor
// would restart it, and a standalone server would then create a store with every lock free.
func storeFailed(log *logger) func(error) {
	return func(err error) {
		if errors.Is(err, storage.ErrLost) {
			log.Error("the store is lost; this server acknowledges nothing more", "error", err)
			return
		}
		log.Error("storage failure; exiting (acknowledged data is safe)", "error", err)
		log.exit()
	}
}

func (f *serveFlags) nodeConfig(m *membership, recovered consensus.Recovered, chunks [][]byte, log *logger) (node.Config, error) {
	tokenSeed, err := f.tokenSeed(recovered, chunks, log.Logger)
	if err != nil {
		return node.Config{}, err
	}
	cfg := node.Config{
		Consensus: f.consensus(m),
		Settings: lock.Settings{
			Version:             lock.Version,
			MaxKeys:             f.MaxKeys,
			MaxWaiters:          f.MaxWaiters,
			MaxWaitersPerKey:    f.MaxWaitersPerKey,
			WaitZeroBlocks:      f.WaitZero == "block",
			ReleaseOnDisconnect: f.ReleaseOnDisconnect,
			TakeOverExpired:     m == nil,
			TokenSeed:           tokenSeed,
		},
		Upgrade:     f.upgradeConfig(),
		MaxInflight: int(f.MaxInflight),
		WallClock:   func() int64 { return time.Now().UnixNano() },
	}
	if m != nil {
		cfg.Addresses = m.clientAddresses()
		cfg.PingInterval = cfg.Consensus.ElectionTimeout
	}
	if !f.Memory {
		cfg.Consensus.SnapshotBytes = snapshotBytes
		cfg.Consensus.SnapshotPause = consensus.MonotonicTime(snapshotPause)
	}
	return cfg, nil
}

func (r *replica) close() error {
	if r.store == nil {
		return nil
	}
	r.stopProbes()
	return r.store.Close()
}
