package storage

import (
	"bytes"
	"errors"
	"maps"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/consensus"
)

const anyCategory = vfs.WriteCategoryUnspecified

func errorOf[T any](_ T, err error) error { return err }

// Pebble does not make every kind of call today, but a later version may.
func TestEveryFailedChangeToAFileIsFatal(t *testing.T) {
	type call = func(vfs.FS, vfs.File) error
	for name, tc := range map[string]struct {
		kind errorfs.OpKind
		call call
	}{
		"Create":        {errorfs.OpCreate, func(fs vfs.FS, _ vfs.File) error { return errorOf(fs.Create("/data/b", anyCategory)) }},
		"a marker":      {errorfs.OpFileSync, func(fs vfs.FS, _ vfs.File) error { return errorOf(fs.Create("/data/marker.a", anyCategory)) }},
		"OpenReadWrite": {errorfs.OpOpen, func(fs vfs.FS, _ vfs.File) error { return errorOf(fs.OpenReadWrite("/data/a", anyCategory)) }},
		"ReuseForWrite": {errorfs.OpReuseForWrite, func(fs vfs.FS, _ vfs.File) error { return errorOf(fs.ReuseForWrite("/data/a", "/data/b", anyCategory)) }},
		"Rename":        {errorfs.OpRename, func(fs vfs.FS, _ vfs.File) error { return fs.Rename("/data/a", "/data/b") }},
		"Write":         {errorfs.OpFileWrite, func(_ vfs.FS, f vfs.File) error { return errorOf(f.Write([]byte{1})) }},
		"WriteAt":       {errorfs.OpFileWriteAt, func(_ vfs.FS, f vfs.File) error { return errorOf(f.WriteAt([]byte{1}, 0)) }},
		"Sync":          {errorfs.OpFileSync, func(_ vfs.FS, f vfs.File) error { return f.Sync() }},
		"SyncData":      {errorfs.OpFileSyncData, func(_ vfs.FS, f vfs.File) error { return f.SyncData() }},
		"SyncTo":        {errorfs.OpFileSyncTo, func(_ vfs.FS, f vfs.File) error { return errorOf(f.SyncTo(0)) }},
		"Close":         {errorfs.OpFileClose, func(_ vfs.FS, f vfs.File) error { return f.Close() }},
	} {
		for _, breaks := range []bool{false, true} {
			brittle := newBrittleFS(putFiles(t, nil), nil)
			wasFatal, err := unlessFatal(Options{}, func(opt Options) error {
				fs := &failStopFS{brittle, &fatal{hook: opt.OnFatal}}
				f, _ := fs.Create("/data/a", anyCategory)
				if breaks {
					brittle.breakNext(ofKind(tc.kind))
				}
				return tc.call(fs, f)
			})
			if wasFatal != breaks || errors.Is(err, syscall.EIO) != breaks {
				t.Errorf("%s, failing %t: the error is %v, fatal %t", name, breaks, err, wasFatal)
			}
		}
	}
}

// Pebble calls SyncTo only for a table of more than a megabyte, and only on a file with a descriptor.
// The call promises nothing, but it may be the only one that reports a failed write.
func TestAFailedSyncToStopsTheStore(t *testing.T) {
	fs := newBrittleFS(vfs.Default, ofKind(errorfs.OpFileSyncTo))
	w := openWatched(t, t.TempDir(), fs, func(o *Options) { o.memTable = memTableBytes })
	for range 30 {
		w.append(100 << 10)
	}
	err := w.outcome(func() { _ = w.db.Flush() })
	if op := fs.failure(); op == nil || !strings.HasSuffix(op.Path, ".sst") || !errors.Is(err, syscall.EIO) {
		t.Fatalf("the failed operation is %v, and the outcome %v", op, err)
	}
	next := []consensus.Write{{Entries: []consensus.Entry{{Slot: w.last + 1}}}}
	if err := w.Write(next); !errors.Is(err, syscall.EIO) {
		t.Errorf("a later write: %v", err)
	}
	if err := w.Close(); !errors.Is(err, syscall.EIO) || w.Lost() != nil {
		t.Errorf("Close says %v, and Lost %v", err, w.Lost())
	}
}

func TestAReadOnlyFileSystemRefusesEveryChange(t *testing.T) {
	files := map[string][]byte{"a": {1}}
	base := putFiles(t, files)
	fs := readOnlyFS{base}
	for i, err := range []error{
		errorOf(fs.Create("/data/b", anyCategory)),
		errorOf(fs.OpenReadWrite("/data/a", anyCategory)),
		errorOf(fs.ReuseForWrite("/data/a", "/data/b", anyCategory)),
		errorOf(fs.Lock("/data/b")),
		fs.Link("/data/a", "/data/b"),
		fs.Rename("/data/a", "/data/b"),
		fs.Remove("/data/a"),
		fs.RemoveAll("/data"),
		fs.MkdirAll("/data/b", 0o700),
	} {
		if !errors.Is(err, syscall.EROFS) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if !maps.EqualFunc(files, copyFiles(t, base), bytes.Equal) {
		t.Error("the directory has changed")
	}
}
