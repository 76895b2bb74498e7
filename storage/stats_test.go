package storage

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/consensus"
)

// tableCounter counts the bytes that are written to tables.
type tableCounter struct {
	vfs.FS
	written atomic.Uint64
}

type countedFile struct {
	vfs.File
	written *atomic.Uint64
}

func (c *tableCounter) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return countedFile{f, &c.written}, nil
}

func (f countedFile) Write(p []byte) (int, error) {
	f.written.Add(uint64(len(p)))
	return f.File.Write(p)
}

func TestStatsAgreeWithTheFileSystem(t *testing.T) {
	mem := vfs.NewMem()
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 40, TotalBytes: 1 << 41})
	fs := &tableCounter{FS: mem}
	opt := testOptions(fs)
	opt.noCompactions = true
	s, _, _, err := Open("/data", opt)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 3 {
		err = errors.Join(err, s.Write([]consensus.Write{{Entries: []consensus.Entry{{Slot: 1, Payload: make([]byte, 9000)}}}}), s.db.Flush())
	}
	if err = errors.Join(err, s.db.Compact(t.Context(), []byte(prefixEntry), []byte(prefixChunkEnd), false)); err != nil {
		t.Fatal(err)
	}
	s.db.TestOnlyWaitForCleaning()
	var logs, all uint64
	for name, data := range copyFiles(t, fs) {
		if isLog(name) {
			logs += uint64(len(data))
		}
		if isEngineFile(name) {
			all += uint64(len(data))
		}
	}
	got := s.Stats()
	near := func(a, b uint64) bool { return max(a, b)-min(a, b) < 2000 } // Pebble's own accounts are that exact
	if got.LogBytes != logs || !near(got.StoreBytes, all) || !near(got.Written.Tables, fs.written.Load()) {
		t.Errorf("logs have %d bytes, all files %d, and tables got %d; the stats are %+v", logs, all, fs.written.Load(), got)
	}
	if got.FreeBytes != 1<<40 || got.TotalBytes != 1<<41 || got.BufferBytes < smallMemTable || got.BufferBytes > maxMemTables*smallMemTable {
		t.Errorf("%+v", got)
	}
}

func TestAFailureOfTheDiskDuringAProbeIsNoLoss(t *testing.T) {
	for kind, isFatal := range map[errorfs.OpKind]bool{errorfs.OpStat: true, errorfs.OpOpen: false} {
		fs := newBrittleFS(vfs.NewMem(), nil)
		w := openWatched(t, "/data", fs, func(o *Options) { o.noCompactions = true })
		fs.breakNext(func(op errorfs.Op) bool { return op.Kind == kind && strings.HasSuffix(op.Path, identityFile) })
		if err := w.outcome(w.Probe); (err != nil) != isFatal || fs.failure() == nil || w.Lost() != nil {
			t.Errorf("an operation of kind %d fails: the outcome is %v, and Lost says %v", kind, err, w.Lost())
		}
	}
}
