package storage

import (
	"errors"
	"io"
	"maps"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/storage/storagetest"
	"ticketing/test/kit/require"
)

func TestEveryFailureWhileSupersedingIsReportedAsItself(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, Create("/data", optionsFor(fs, standalone)))
	whole := copyFiles(t, fs)
	supersede := func(opt Options) error {
		s, err := Take("/data", opt)
		if err != nil {
			return err
		}
		return errors.Join(s.Supersede(successor), s.Close())
	}
	for tried := map[string]bool{}; failUntried(t, tried, whole, supersede); {
	}

	interrupted := maps.Clone(whole)
	interrupted[nextFile] = identityText(successor.complete())
	delete(interrupted, identityFile)
	finish := func(opt Options) error {
		if err := opt.FS.MkdirAll("/data/"+movingDir, 0o700); err != nil {
			return ioError("/data", "can't be prepared", err)
		}
		return FinishSuperseding("/data", opt)
	}
	for tried := map[string]bool{}; failUntried(t, tried, interrupted, finish); {
	}
}

func TestFinishingLeavesADirectoryAloneInWhichNothingWasInterrupted(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, FinishSuperseding("/data", testOptions(fs)))
	running, _, _, err := Open("/data", testOptions(fs))
	require.NoError(t, err)
	require.NoError(t, FinishSuperseding("/data", testOptions(fs)))
	require.NoError(t, finishSuperseding("/data", testOptions(fs), nil)) // as if another process had just finished
	require.NoError(t, running.Close())
}

func TestSupersedingLeavesTheOperatorsFilesInPlace(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, Create("/data", optionsFor(fs, standalone)))
	require.NoError(t, writeTextFile(fs, "/data/notes", nil))
	require.NoError(t, changeStore(fs, func(s *Stopped) error { return s.Supersede(successor) }))
	require.NoError(t, errorOf(fs.Stat("/data/notes")))
}

func TestAStoreIsGivenNoIdentityThatItCannotHave(t *testing.T) {
	nameless, unlisted := converted, converted
	nameless.Cluster, unlisted.Format = "", standalone.Format
	for name, change := range map[string]func(*Stopped) error{
		"converted to another store":  func(s *Stopped) error { return s.Convert(successor) },
		"converted to an old format":  func(s *Stopped) error { return s.Convert(unlisted) },
		"converted without a cluster": func(s *Stopped) error { return s.Convert(nameless) },
		"superseded without one":      func(s *Stopped) error { return s.Supersede(nameless) },
	} {
		fs := vfs.NewMem()
		require.NoError(t, Create("/data", optionsFor(fs, standalone)))
		func() {
			defer func() {
				if why, _ := recover().(string); !strings.HasPrefix(why, "BUG") {
					t.Errorf("it is %s", name)
				}
			}()
			require.NoError(t, changeStore(fs, change))
		}()
	}
}

func TestAConvertedStoreKeepsItsTimeOfCreation(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, Create("/data", optionsFor(fs, standalone)))
	require.NoError(t, changeStore(fs, func(s *Stopped) error {
		before := s.Identity()
		err := s.Convert(converted)
		if after := s.Identity(); after.Created != before.Created || after.Mode != ModeCluster {
			t.Errorf("%+v has become %+v", before, after)
		}
		return err
	}))
}

func TestAnInterruptedRecoveryIsNamedByWhoeverLooksAtTheDirectory(t *testing.T) {
	opt := testOptions(putFiles(t, map[string][]byte{nextFile: identityText(successor.complete())}))
	for _, err := range []error{errorOf(Inspect("/data", opt)), errorOf(Take("/data", opt)), errorOf(Reserve("/data", opt))} {
		if !errors.Is(err, ErrInterrupted) {
			t.Errorf("got %v", err)
		}
	}
}

// racingFS lets another process act just before the directory is locked.
type racingFS struct {
	vfs.FS
	rival func()
}

func (r racingFS) Lock(name string) (io.Closer, error) {
	r.rival()
	return r.FS.Lock(name)
}

func TestWhatAnotherProcessDidBeforeTheLockWasTakenIsNoticed(t *testing.T) {
	fs := vfs.NewMem()
	create := func() { require.NoError(t, Create("/data", optionsFor(fs, standalone))) }
	if _, err := Reserve("/data", testOptions(racingFS{fs, create})); !errors.Is(err, ErrExists) {
		t.Errorf("after a creation: %v", err)
	}
	convert := func() { require.NoError(t, changeStore(fs, func(s *Stopped) error { return s.Convert(converted) })) }
	if _, _, _, err := Open("/data", optionsFor(racingFS{fs, convert}, standalone)); err == nil || errors.Is(err, ErrDamaged) {
		t.Errorf("after a conversion: %v", err)
	}
	require.NoError(t, changeStore(fs, func(*Stopped) error { return nil })) // neither has kept the lock
}

func TestReservingShowsThatTheDirectoryCanBeWritten(t *testing.T) {
	fs := newBrittleFS(vfs.NewMem(), func(op errorfs.Op) bool { return strings.HasSuffix(op.Path, unfinishedFile) })
	if _, err := Reserve("/data", testOptions(fs)); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v", err)
	}
}

func TestADraftOfAnIdentityIsRemovedWhenTheStoreOpens(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, Create("/data", optionsFor(fs, standalone)))
	require.NoError(t, writeTextFile(fs, "/data/"+nextFile, identityText(successor.complete())))
	require.NoError(t, holds(fs, "/data", standalone, storagetest.NewModel()))
	if _, err := fs.Stat("/data/" + nextFile); err == nil {
		t.Error("it is still there")
	}
}

func TestReadingTheMembershipOfAStoppedStoreLeavesNoFileOpen(t *testing.T) {
	used, _ := usedStore(t, standalone)
	fs := newBrittleFS(used, nil)
	require.NoError(t, changeStore(fs, func(s *Stopped) error { return errorOf(s.Membership()) }))
	if open := fs.openFiles(); len(open) > 0 {
		t.Errorf("%v are still open", open)
	}
}
