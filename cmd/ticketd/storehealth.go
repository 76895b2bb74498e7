package main

import (
	"context"
	"fmt"
	"time"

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

// storeHealth watches the server's own store. Its methods never wait for the disk, and any
// goroutine may call them. A nil *storeHealth, for --memory, is always healthy.
type storeHealth struct {
	store    *storage.Store
	patience time.Duration
}

// probe keeps testing the store until ctx ends.
func (h *storeHealth) probe(ctx context.Context) {
	for sleep.For(ctx, storeProbeInterval) {
		h.store.Probe()
	}
}

func (h *storeHealth) condition() node.Condition {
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
func (h *storeHealth) fault() error {
	switch h.condition() {
	case node.StoreLost:
		return fmt.Errorf("the store is lost: %w", h.store.Lost())
	case node.DiskHung:
		return fmt.Errorf("the disk hangs: it has not answered for over %v", h.patience)
	}
	return nil
}
