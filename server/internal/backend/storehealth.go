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
	store    *storage.Store
	patience time.Duration
	space    atomic.Pointer[api.Disk] // FreeBytes and SizeBytes as of the last probe
}

// NewStoreHealth returns the health of a store. It notices an idle store's faults only while
// Probe runs.
func NewStoreHealth(store *storage.Store, electionTimeout time.Duration) *StoreHealth {
	h := &StoreHealth{store: store, patience: max(diskPatience, electionTimeout)}
	h.space.Store(new(api.Disk))
	return h
}

// Probe keeps testing the store until ctx ends.
func (h *StoreHealth) Probe(ctx context.Context) {
	for h.measureSpace(); sleep.For(ctx, storeProbeInterval); h.measureSpace() {
		h.store.Probe()
	}
}

func (h *StoreHealth) measureSpace() {
	free, size := h.store.ProbeSpace()
	h.space.Store(&api.Disk{FreeBytes: free, SizeBytes: size})
}

// DiskFull reports whether the disk had no room for the next log file at the last probe.
func (h *StoreHealth) DiskFull() bool { return h != nil && h.space.Load().Full() }

// disk returns nil without a store.
func (h *StoreHealth) disk() *api.Disk {
	if h == nil {
		return nil
	}
	syncs := h.store.Syncs()
	space := h.space.Load()
	return &api.Disk{SyncS: syncs.Typical.Seconds(), SyncPeakS: syncs.Peak.Seconds(), SizeBytes: space.SizeBytes, FreeBytes: space.FreeBytes}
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
