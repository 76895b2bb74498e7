package backend

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/sleep"
	"ticketing/node"
	"ticketing/storage"
)

const (
	// storeProbeInterval is the time between probes. Every second one writes to an idle store.
	storeProbeInterval = time.Second

	// A disk hangs if an operation has taken diskPatience, or the election timeout if that
	// is longer.
	diskPatience = 2 * time.Second
)

// StoreHealth watches the server's own store. Its methods never wait for the disk, and any
// goroutine may call them. A nil *StoreHealth, for --memory, is always healthy.
type StoreHealth struct {
	store                *storage.Store
	patience             time.Duration
	freeBytes, sizeBytes atomic.Uint64 // as of the last probe
}

// NewStoreHealth returns the health of a store. It notices an idle store's faults only while
// Probe runs.
func NewStoreHealth(store *storage.Store, electionTimeout time.Duration) *StoreHealth {
	return &StoreHealth{store: store, patience: max(diskPatience, electionTimeout)}
}

// Probe keeps testing the store until ctx ends.
func (h *StoreHealth) Probe(ctx context.Context) {
	for h.measureSpace(); sleep.For(ctx, storeProbeInterval); h.measureSpace() {
		h.store.Probe()
	}
}

func (h *StoreHealth) measureSpace() {
	free, size := h.store.ProbeSpace()
	h.freeBytes.Store(free)
	h.sizeBytes.Store(size) // last, so that nobody sees a disk that has a size and nothing free
}

// disk returns nil without a store.
func (h *StoreHealth) disk() *api.Disk {
	if h == nil {
		return nil
	}
	syncs := h.store.Syncs()
	return &api.Disk{SyncS: syncs.Typical.Seconds(), SyncPeakS: syncs.Peak.Seconds(), SizeBytes: h.sizeBytes.Load(), FreeBytes: h.freeBytes.Load()}
}

// busy reports whether an operation is waiting for the disk.
func (h *StoreHealth) busy() bool { return h != nil && h.store.Waiting() > 0 }

// Condition is what the node reports to the other members about its store.
func (h *StoreHealth) Condition() node.Condition {
	switch {
	case h == nil:
		return node.Healthy
	case h.store.Lost() != nil:
		return node.StoreLost
	case h.store.Waiting() >= h.patience:
		return node.DiskHung
	}
	return node.Healthy
}

// fault puts the condition into words. It returns nil if the store is healthy.
func (h *StoreHealth) fault() error {
	switch h.Condition() {
	case node.StoreLost:
		return fmt.Errorf("the store is lost: %w", h.store.Lost())
	case node.DiskHung:
		return fmt.Errorf("the disk hangs: it has not answered for over %v", h.patience)
	}
	return nil
}
