package sim

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/storage"
)

// realStore is package storage on an in-memory file system that loses unsynced data in a
// crash. It must recover exactly the simulated disk's image, so the engine's goroutines can't
// affect the run.
type realStore struct {
	fs    *vfs.MemFS
	store *storage.Store // nil: not open
	rng   rng
}

// realStoreDir is where the store is on its file system.
const realStoreDir = "/data"

// realStoreLogFill is less than what a long run writes: its logs end within
// the zeros that they begin as, and behind them.
const realStoreLogFill = 32 << 10

func newRealStore(seed uint64) *realStore {
	return &realStore{fs: vfs.NewCrashableMem(), rng: newRNG(seed, streamStore)}
}

// open opens the store, which must hold just that.
func (s *realStore) open(rec consensus.Recovered, chunks [][]byte) {
	store, got, gotChunks, err := storage.Open(realStoreDir, storage.Options{
		Identity: storage.Identity{Mode: storage.ModeSingle},
		Create:   true,
		Logger:   slog.New(slog.NewTextHandler(io.Discard, nil)),
		OnFatal:  func(err error) { panic(fmt.Sprintf("BUG: a store in memory fails: %v", err)) },
		FS:       s.fs,
		LogFill:  realStoreLogFill,
	})
	if err != nil {
		checkStorage.failf("opening the store failed: %v", err)
	}
	s.store = store
	if diff := differ(&got, &rec); diff != "" {
		checkStorage.failf("the store and the simulated disk recovered a different %s", diff)
	}
	if !slices.EqualFunc(gotChunks, chunks, bytes.Equal) {
		checkStorage.failf("the store and the simulated disk recovered different snapshot chunks")
	}
}

// differ says what is not the same in two recovered states, "" if all is.
func differ(a, b *consensus.Recovered) string {
	switch {
	case a.Promised != b.Promised:
		return fmt.Sprintf("promise: %v, not %v", a.Promised, b.Promised)
	case a.Commit != b.Commit:
		return fmt.Sprintf("commit index: %d, not %d", a.Commit, b.Commit)
	case !bytes.Equal(a.Membership, b.Membership):
		return "membership"
	case (a.Snapshot == nil) != (b.Snapshot == nil), a.Snapshot != nil && *a.Snapshot != *b.Snapshot:
		return fmt.Sprintf("snapshot: %+v, not %+v", a.Snapshot, b.Snapshot)
	case !slices.EqualFunc(a.Entries, b.Entries, sameEntry):
		return fmt.Sprintf("log of %d entries, not %d", len(a.Entries), len(b.Entries))
	}
	return ""
}

func sameEntry(a, b consensus.Entry) bool {
	return a.Slot == b.Slot && a.Ballot == b.Ballot && sameValue(&a, &b)
}

func (s *realStore) write(ws []consensus.Write) {
	if err := s.store.Write(ws); err != nil {
		checkStorage.failf("writing to the store failed: %v", err)
	}
}

// check compares a chunk that was read with the image's.
func (s *realStore) check(gen uint64, index uint32, want []byte, there bool) {
	got, err := s.store.ReadChunk(gen, index)
	gone := errors.Is(err, storage.ErrChunkDropped)
	if gone == there || err != nil && !gone || !bytes.Equal(got, want) {
		checkStorage.failf("chunk %d of snapshot %d differs: the store has %d bytes (error: %v), the simulated disk %d", index, gen, len(got), err, len(want))
	}
}

// crash leaves what was synced, and nothing, half or all of the rest.
//
// It must not run beside open or write. Those lock the directory and reuse log files, and either can
// deadlock with CrashClone. The engine's own goroutines do neither.
func (s *realStore) crash() {
	left := s.fs.CrashClone(vfs.CrashCloneCfg{
		UnsyncedDataPercent: []int{0, 50, 100}[s.rng.IntN(3)],
		// Of its own: how many numbers are drawn depends on the engine.
		RNG: rand.New(rand.NewPCG(s.rng.Uint64(), 0)),
	})
	s.close()
	s.fs = left
}

// close ends the engine's goroutines.
func (s *realStore) close() {
	if s.store == nil {
		return
	}
	if err := s.store.Close(); err != nil {
		checkStorage.failf("closing the store failed: %v", err)
	}
	s.store = nil
}
