package storage

import (
	"errors"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/consensus"
	"ticketing/test/kit/need"
)

// A lost batch shows as a missing number, so each must have the next one, whatever it is for.
func TestEachBatchHasTheNextNumberAndTheWatermarkNamesTheLastDurableOne(t *testing.T) {
	fs := vfs.NewMem()
	s := openTest(t, fs)
	expect := func(want uint64, after string) {
		t.Helper()
		if got, _ := s.codec.parseState(recordsOf(t, s.db)[string(keyState)]); got.batch != want {
			t.Errorf("after %s: batch %d, want %d", after, got.batch, want)
		}
	}
	expect(1, "creation")
	err := s.Write([]consensus.Write{chunkOf(1, 0, nil)})
	expect(2, "a write")
	s.Probe()
	expect(2, "a probe that follows a write")
	s.Probe()
	expect(3, "a probe of an idle store")
	err = errors.Join(err, s.db.Flush())
	text, _ := readTextFile(fs, "/data/"+watermarkFile)
	if mark, _ := parseWatermark("", text); mark.batch != 3 {
		t.Errorf("the watermark is %+v", mark)
	}
	err = errors.Join(err, s.Close())
	s = openTest(t, fs)
	expect(4, "dropping an unfinished snapshot")
	if err = errors.Join(err, s.Close()); err != nil {
		t.Error(err)
	}
}

// Looking the log up for each write would cost a fifth of the processor time.
func TestAWriteLooksForItsLogOnlyAfterAFileHasLeftTheDirectory(t *testing.T) {
	var lookUps atomic.Int64
	w := openWatched(t, t.TempDir(), errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpStat && isLog(vfs.Default.PathBase(op.Path)) {
			lookUps.Add(1)
		}
		return nil
	})))
	defer w.Close()
	if !w.watch.active {
		if fd, err := syscall.InotifyInit1(0); err != nil {
			need.Capability(t, "an inotify instance")
		} else {
			syscall.Close(fd)
		}
	}
	w.db.TestOnlyWaitForCleaning()
	w.append(1)
	lookUps.Store(0)
	if w.append(1); lookUps.Load() != 0 {
		t.Errorf("%d look-ups", lookUps.Load())
	}
}

func TestAStopwatchShowsTheTimeSinceItsStart(t *testing.T) {
	var w stopwatch
	before := time.Now()
	w.start()
	if got := w.elapsed(); got < 0 || got > time.Since(before) {
		t.Errorf("got %v", got)
	}
}

func TestAChunkThatCannotBeReadIsNotTakenForDroppedOrCorrupt(t *testing.T) {
	fs := newBrittleFS(vfs.NewMem(), nil)
	w := openWatched(t, "/data", fs, func(o *Options) { o.noCompactions = true })
	defer w.Close()
	if err := errors.Join(w.Write([]consensus.Write{chunkOf(1, 0, nil)}), w.db.Flush()); err != nil {
		t.Fatal(err)
	}
	fs.breakNext(func(op errorfs.Op) bool { return op.Kind == errorfs.OpFileReadAt && calledFrom("ReadChunk") })
	if _, err := w.ReadChunk(1, 0); !errors.Is(err, syscall.EIO) || errors.Is(err, ErrDamaged) {
		t.Error(err)
	}
}

// calledFrom keeps the engine's background reads out of a test.
func calledFrom(function string) bool { return strings.Contains(string(debug.Stack()), function) }

// Its descriptor's number may be another file's by now.
func TestAWatchThatHasEndedOrFailedSuspectsAChangeAndReadsNothing(t *testing.T) {
	var ended, failed dirWatch
	before, dir := watches(t), t.TempDir()
	ended.start(dir)
	ended.stop()
	failed.start(dir + "/missing")
	if ended.active || failed.active || !ended.mayHaveChanged() || !failed.mayHaveChanged() || watches(t) != before {
		t.Errorf("active: %t and %t, with %d descriptors more", ended.active, failed.active, watches(t)-before)
	}
}
