package storage

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestAnErrorShowsAndWrapsThePartsThatItHas(t *testing.T) {
	for want, e := range map[string]*Error{
		"f: bad":                          {File: "f", What: "bad"},
		"f: bad; act":                     {File: "f", What: "bad", Advice: "act", Kind: ErrLost},
		"f: bad: input/output error":      {File: "f", What: "bad", Err: syscall.EIO},
		"f: bad: input/output error; act": {File: "f", What: "bad", Advice: "act", Kind: ErrLost, Err: syscall.EIO},
	} {
		wrapped := slices.DeleteFunc([]error{e.Kind, e.Err}, func(err error) bool { return err == nil })
		if e.Error() != want || !slices.Equal(e.Unwrap(), wrapped) {
			t.Errorf("got %q around %v, want %q", e, e.Unwrap(), want)
		}
	}
}

func TestEachCauseHasItsAdvice(t *testing.T) {
	for cause, want := range map[syscall.Errno]string{
		syscall.ENOSPC: "free space", syscall.EDQUOT: "free space", syscall.EROFS: "remount",
		syscall.EACCES: "read and write access", syscall.EMFILE: "raise the limit", syscall.ENFILE: "raise the limit",
		syscall.EIO: "replace the disk", syscall.EINVAL: "check the disk",
	} {
		if err := ioError("f", "bad", fmt.Errorf("wrapped: %w", cause)); !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Whatever the engine reports either stops the store or reaches the operator's log.
func TestNoReportOfTheEngineIsLost(t *testing.T) {
	type engine struct {
		*pebble.EventListener
		pebble.Logger
	}
	cause := errors.New("the cause")
	for want, tc := range map[string]struct {
		report func(engine)
		fatal  bool
	}{
		"background write failed: the cause": {func(e engine) { e.BackgroundError(cause) }, true},
		"table: corrupt: the cause":          {func(e engine) { e.DataCorruption(pebble.DataCorruptionInfo{Path: "table", Details: cause}) }, true},
		"/data: the cause":                   {func(e engine) { e.Fatalf("%v", cause) }, true},
		`ERROR msg="engine: the cause"`:      {func(e engine) { e.Errorf("%v", cause) }, false},
		`DEBUG msg="engine: the cause"`:      {func(e engine) { e.Infof("%v", cause) }, false},
		`WARN msg="disk is slow"`:            {func(e engine) { e.DiskSlow(pebble.DiskSlowInfo{}) }, false},
		`WARN msg="disk is filling up"`:      {func(e engine) { e.LowDiskSpace(pebble.LowDiskSpaceInfo{}) }, false},
		`WARN msg="writes stalled`:           {func(e engine) { e.WriteStallBegin(pebble.WriteStallBeginInfo{}) }, false},
	} {
		var logged bytes.Buffer
		log := slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug}))
		s := &Store{dir: "/data", opt: Options{Logger: log, FS: vfs.NewMem()}}
		wasFatal, err := unlessFatal(s.opt, func(opt Options) error {
			s.fatal = &fatal{hook: opt.OnFatal}
			tc.report(engine{s.listener(), engineLogger{log, s.dir, s.fatal}})
			return nil
		})
		if told := fmt.Sprint(err, &logged); wasFatal != tc.fatal || !strings.Contains(told, want) {
			t.Errorf("got %q, fatal %t; want %q", told, wasFatal, want)
		}
		if stalled := strings.Contains(want, "stalled"); stalled != (s.stalls.Load() == 1) {
			t.Errorf("%s: %d stalls are counted", want, s.stalls.Load())
		}
	}
}
