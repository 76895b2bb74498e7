package backend

import (
	"bytes"
	"context"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/storage"
)

// A disk can begin to hang at any operation. If the probes were stuck in one that the store does
// not time, an idle server would stay ready for ever.
func TestTheStoreTimesEveryOperationOfTheProbes(t *testing.T) {
	const measurements = 3 // of the free space, with a probe between each two
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var opened atomic.Pointer[storage.Store]
	var measured, others int
	fsys := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if !bytes.Contains(debug.Stack(), []byte("(*StoreHealth).Probe(")) {
			return nil // Pebble's own goroutines use the disk too
		}
		if opened.Load().Waiting() == 0 {
			t.Errorf("nobody would notice if this hung: an operation of kind %d on %s", op.Kind, op.Path)
		}
		if op.Kind != errorfs.OpGetDiskUsage {
			others++
		} else if measured++; measured == measurements {
			stop()
		}
		return nil
	}))
	store, _, _, err := storage.Open("/data", storage.Options{
		Identity: storage.Identity{Mode: storage.ModeSingle}, Create: true, FS: fsys, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	opened.Store(store)
	NewStoreHealth(store, 0).Probe(ctx)
	if err := store.Close(); err != nil || others == 0 {
		t.Errorf("the probes made %d operations on files, and closing the store returned %v", others, err)
	}
}
