package storage

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/storage/storagetest"
	"ticketing/test/kit/need"
)

// smallStore returns the files of a closed store that has tables and a log, and what it holds.
func smallStore(t *testing.T) (map[string][]byte, *storagetest.Model) {
	fs, model := vfs.NewMem(), storagetest.NewModel()
	rng := rand.New(rand.NewPCG(storagetest.Seed(t, 1), 0))
	for range 2 {
		opt := testOptions(fs)
		opt.LogFill = 1 // each start scans the zeros
		s, _, _, err := Open("/data", opt)
		if err != nil {
			t.Fatal(err)
		}
		writeTest(t, s, rng, model, 3, 20)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		model.Reopen()
	}
	return copyFiles(t, fs), model
}

// Whichever operation fails, reads included, the caller learns the cause. An error of the disk is
// never taken for corruption, because the advice for that is to give up the store.
func TestEveryFailureOutsideWriteIsReportedAsItself(t *testing.T) {
	need.Slow(t)
	whole, model := smallStore(t)
	withOldName := maps.Clone(whole)
	withOldName[unfinishedFile] = whole[identityFile]
	interrupted := maps.Clone(withOldName)
	delete(interrupted, identityFile)
	openAndClose := func(opt Options) error {
		s, recovered, chunks, err := Open("/data", opt)
		if err != nil {
			return err
		}
		if diff := model.Diff(recovered, chunks); diff != "" {
			t.Errorf("the store opens with %s", diff)
		}
		return s.Close()
	}
	for name, tc := range map[string]struct {
		files map[string][]byte
		call  func(Options) error
	}{
		"Create":     {interrupted, func(opt Options) error { return Create("/data", opt) }},
		"Open":       {withOldName, openAndClose},
		"Identify":   {whole, func(opt Options) error { return errorOf(Identify("/data", opt)) }},
		"Inspect":    {whole, func(opt Options) error { return errorOf(Inspect("/data", opt)) }},
		"Membership": {whole, func(opt Options) error { return errorOf(Membership("/data", opt)) }},
	} {
		t.Run(name, func(t *testing.T) {
			for tried := map[string]bool{}; failUntried(t, tried, tc.files, tc.call); {
			}
		})
	}
}

// callPath tells apart the ways in which this package gets to an operation. Pebble's own lines
// are left out, because it repeats the same few operations hundreds of times.
func callPath(op errorfs.Op) string {
	path := fmt.Sprint(op.Kind, strings.TrimLeft(filepath.Ext(op.Path), ".0123456789"))
	var callers [64]uintptr
	for _, pc := range callers[:runtime.Callers(0, callers[:])] {
		if strings.HasPrefix(runtime.FuncForPC(pc-1).Name(), "ticketing/storage.") {
			path += fmt.Sprint(" ", pc)
		}
	}
	return path
}

// failUntried fails the first operation whose call path has not been tried, and reports whether there was one.
func failUntried(t *testing.T, tried map[string]bool, files map[string][]byte, call func(Options) error) bool {
	fs := newBrittleFS(putFiles(t, files), func(op errorfs.Op) bool {
		path := callPath(op)
		isNew := !tried[path]
		tried[path] = true
		return isNew
	})
	opt := testOptions(fs)
	opt.LogFill, opt.noCompactions = 1, true
	_, err := unlessFatal(opt, call)
	op := fs.failure()
	if op == nil {
		if open := fs.openFiles(); err != nil || len(open) > 0 {
			t.Errorf("without a failure: %v, and %v are still open", err, open)
		}
		return false
	}
	where := fmt.Sprintf("an operation of kind %d on %s fails", op.Kind, op.Path)
	var e *Error
	switch {
	case err == nil:
		if !mayGoUnnoticed(*op) {
			t.Errorf("%s, and nobody hears of it", where)
		}
	case errors.Is(err, ErrDamaged) || !errors.Is(err, syscall.EIO):
		t.Errorf("%s, and the error is %v", where, err)
	case op.Kind == closeOfReader || op.Kind == errorfs.OpFileClose:
	case !errors.As(err, &e) || e.Kind != nil || e.Advice != ioAdvice(syscall.EIO):
		t.Errorf("%s, and the error lacks the advice for a failing disk: %v", where, err)
	}
	return true
}

// mayGoUnnoticed reports whether nothing depends on the success of op.
func mayGoUnnoticed(op errorfs.Op) bool {
	switch op.Kind {
	case closeOfReader, errorfs.OpStat, errorfs.OpGetDiskUsage, errorfs.OpFilePreallocate:
		return true
	case errorfs.OpRemove: // of a file that the engine no longer needs
		return isEngineFile(filepath.Base(op.Path))
	}
	return false
}
