package storage

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/consensus"
)

// watchedStore is an open store in a real directory.
type watchedStore struct {
	*Store
	t      *testing.T
	failed chan error
	last   consensus.Slot
}

func openWatched(t *testing.T, dir string, fsys vfs.FS, change ...func(*Options)) *watchedStore {
	t.Helper()
	w := &watchedStore{t: t, failed: make(chan error, 1)}
	opt := Options{
		Identity: Identity{Mode: ModeSingle}, Create: true, FS: fsys, Logger: slog.New(slog.DiscardHandler),
		OnFatal: func(err error) { w.failed <- err }, LogFill: 8 << 10, memTable: 64 << 10,
	}
	for _, f := range change {
		f(&opt)
	}
	s, recovered, _, err := Open(dir, opt)
	if err != nil {
		t.Fatal(err)
	}
	w.Store, w.last = s, consensus.Slot(len(recovered.Entries))
	return w
}

func (w *watchedStore) append(bytes int) {
	w.last++
	b := consensus.Ballot{Round: 1, Node: 1}
	e := consensus.Entry{Slot: w.last, Ballot: b, Origin: b, Kind: consensus.KindCommands, Payload: make([]byte, bytes)}
	if err := w.Write([]consensus.Write{{Seq: uint64(w.last), Promised: b, Entries: []consensus.Entry{e}}}); err != nil {
		w.t.Error(err)
	}
}

// outcome returns nil if f returns, or the failure that blocks it.
func (w *watchedStore) outcome(f func()) error {
	returned := make(chan error, 1)
	go func() { f(); returned <- nil }()
	select {
	case err := <-w.failed:
		return err
	case err := <-returned:
		return err
	}
}

func (w *watchedStore) expectLoss(f func()) {
	w.t.Helper()
	if err := w.outcome(f); !errors.Is(err, ErrLost) || w.Lost() == nil || !errors.Is(w.Close(), ErrLost) {
		w.t.Errorf("the outcome is %v, and Lost says %v", err, w.Lost())
	}
}

func removeMatching(dir, pattern string) error {
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	for _, file := range files {
		err = errors.Join(err, os.RemoveAll(file)) // which does not mind if the engine has just deleted it
	}
	return err
}

func TestNoWriteReturnsOnceTheLogIsGone(t *testing.T) {
	for name, damage := range map[string]func(dir string) error{
		"deleted":      os.RemoveAll,
		"emptied":      func(dir string) error { return removeMatching(dir, "*") },
		"logs deleted": func(dir string) error { return removeMatching(dir, "*.log") },
		"log replaced": func(dir string) error {
			logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
			for _, log := range logs {
				err = errors.Join(err, os.WriteFile(dir+".new", nil, 0o600), os.Rename(dir+".new", log))
			}
			return err
		},
		"moved": func(dir string) error { return os.Rename(dir, dir+".old") },
		"replaced by a copy": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+".old"), os.CopyFS(dir, os.DirFS(dir+".old")))
		},
	} {
		for _, inotify := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, inotify %t", name, inotify), func(t *testing.T) {
				w := openWatched(t, filepath.Join(t.TempDir(), "data"), nil)
				if !inotify {
					w.watch.stop()
				}
				w.append(1)
				if err := damage(w.dir); err != nil {
					t.Fatal(err)
				}
				w.expectLoss(func() { w.append(1) })
			})
		}
	}
}

func TestProbeNoticesThatAParentDirectoryHasMoved(t *testing.T) {
	parent := filepath.Join(t.TempDir(), "parent")
	w := openWatched(t, filepath.Join(parent, "data"), nil)
	if err := os.Rename(parent, parent+".old"); err != nil {
		t.Fatal(err)
	}
	w.expectLoss(w.Probe)
}

// The engine fails first, but the server must not take that for a reason to restart.
func TestAFailureToBeginANewLogFileIsReportedAsTheLoss(t *testing.T) {
	w := openWatched(t, filepath.Join(t.TempDir(), "data"), nil)
	if err := os.RemoveAll(w.dir); err != nil {
		t.Fatal(err)
	}
	w.expectLoss(func() { w.append(100 << 10) })
}

func TestProbeNoticesTheLossOfAnyFile(t *testing.T) {
	for _, pattern := range []string{"STORE", "WATERMARK", "*.log", "*.sst", "MANIFEST-*", "OPTIONS-*", "marker.*"} {
		t.Run(pattern, func(t *testing.T) {
			// A lost store can't be closed, so a compaction would still write while the directory is removed.
			w := openWatched(t, t.TempDir(), nil, func(o *Options) { o.noCompactions = true })
			w.append(1)
			if err := errors.Join(w.db.Flush(), removeMatching(w.dir, pattern)); err != nil {
				t.Fatal(err)
			}
			w.expectLoss(w.Probe)
		})
	}
}

func TestProbeNoticesAnotherStoreCopiedOverThisOne(t *testing.T) {
	w := openWatched(t, t.TempDir(), nil)
	if err := os.WriteFile(filepath.Join(w.dir, identityFile), identityText(Identity{Mode: ModeSingle}.complete()), 0o600); err != nil {
		t.Fatal(err)
	}
	w.expectLoss(w.Probe)
}

func TestAnOperatorsFilesMayComeAndGo(t *testing.T) {
	for _, name := range []string{"ticketd.log", "2026-12-24.log", "MANIFEST-000001.bak", "OPTIONS-old", "copy-of-000007.sst"} {
		dir := t.TempDir()
		file := filepath.Join(dir, name)
		if err := errors.Join(openWatched(t, dir, nil).Close(), os.WriteFile(file, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		w := openWatched(t, dir, nil)
		if err := errors.Join(os.Remove(file), w.outcome(w.Probe), w.Close()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Log files are recycled and tables compacted meanwhile.
func TestProbesFindNoFaultInAWorkingStoreAndLoseNothing(t *testing.T) {
	const entries = 200
	dir := t.TempDir()
	if err := openWatched(t, dir, nil).Close(); err != nil { // so that it finds files that it has not made
		t.Fatal(err)
	}
	w := openWatched(t, dir, nil)
	var written atomic.Bool
	go func() {
		for range entries {
			w.append(8 << 10)
		}
		written.Store(true)
	}()
	if err := w.outcome(func() {
		for !written.Load() {
			w.Probe()
		}
		w.Probe()
		w.Probe()
	}); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil || w.Waiting() != 0 {
		t.Fatalf("%v, waiting for %v", err, w.Waiting())
	}
	w.Probe()
	w = openWatched(t, dir, nil)
	if w.last != entries || w.Close() != nil {
		t.Errorf("%d entries after a restart", w.last)
	}
}

func TestProbeFindsThatAnIdleDiskHangs(t *testing.T) {
	for name, kind := range map[string]errorfs.OpKind{"sync": errorfs.OpFileSyncData, "stat": errorfs.OpStat} {
		t.Run(name, func(t *testing.T) {
			var hang atomic.Bool
			hanging, resume := make(chan struct{}), make(chan struct{})
			w := openWatched(t, t.TempDir(), errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == kind && hang.CompareAndSwap(true, false) {
					close(hanging)
					<-resume
				}
				return nil
			})))
			hang.Store(true)
			waited := make(chan time.Duration, 1)
			go func() {
				<-hanging
				waited <- w.Waiting()
				close(resume)
			}()
			w.Probe()
			w.Probe()
			if len(waited) == 0 || <-waited == 0 || w.Waiting() != 0 || w.Close() != nil {
				t.Error("Waiting does not follow the disk")
			}
		})
	}
}
