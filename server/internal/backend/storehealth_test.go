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

	"ticketing/internal/api"
	"ticketing/storage"
	"ticketing/test/kit/need"
)

// A disk can begin to hang at any operation. If the probes were stuck in one that the store does
// not time, an idle server would stay ready for ever.
func TestTheStoreTimesEveryOperationOfTheProbes(t *testing.T) {
	need.Slow(t)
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

// reservingFS notes how much room was last reserved for a file. Only log files reserve any.
type reservingFS struct {
	vfs.FS
	reservedBytes *atomic.Int64
}

func (fs reservingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	return reservingFile{f, fs.reservedBytes}, nil
}

type reservingFile struct {
	vfs.File
	reservedBytes *atomic.Int64
}

// Fd pretends to be a real file, because Pebble reserves room for no other.
func (reservingFile) Fd() uintptr { return vfs.InvalidFd - 1 }

func (f reservingFile) Preallocate(_, length int64) error {
	f.reservedBytes.Store(length)
	return nil
}

// The size of a log file follows from the options of the store, and from Pebble's own rules.
func TestADiskIsFullExactlyWhenALogFileDoesNotFit(t *testing.T) {
	fsys := reservingFS{vfs.NewMem(), new(atomic.Int64)}
	store, _, _, err := storage.Open("/data", storage.Options{
		Identity: storage.Identity{Mode: storage.ModeSingle}, Create: true, FS: fsys, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	// Each probe writes to the idle store, and a log file reserves its room at its second write.
	store.Probe()
	store.Probe()
	store.Probe()
	needed := uint64(fsys.reservedBytes.Load())
	fits := api.Disk{FreeBytes: needed, SizeBytes: 1e9}
	tooSmall := api.Disk{FreeBytes: needed - 1, SizeBytes: 1e9}
	if fits.Full() || !tooSmall.Full() {
		t.Errorf("a log file takes %d bytes, but that is not where a disk counts as full", needed)
	}
}
