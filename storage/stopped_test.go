package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ticketing/consensus"
	"ticketing/storage/storagetest"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

var (
	standalone = Identity{Mode: ModeSingle, Store: ID{1}}
	converted  = Identity{Format: FormatListed, Mode: ModeCluster, Cluster: "test", Node: 1, Store: ID{1}, Members: []byte("one")}
	successor  = Identity{Format: FormatListed, Mode: ModeCluster, Cluster: "test", Node: 3, Store: ID{2}, Members: []byte("next")}
)

func optionsFor(fs vfs.FS, id Identity) Options {
	o := testOptions(fs)
	o.Identity, o.Create = id, false
	return o
}

// usedStore returns a closed store in /data that has tables and a log, and what it holds.
func usedStore(t *testing.T, id Identity) (*crashableFS, *storagetest.Model) {
	t.Helper()
	fs, m := newCrashableFS(), storagetest.NewModel()
	require.NoError(t, Create("/data", optionsFor(fs, id)))
	w := storagetest.NewWrites(rand.New(rand.NewPCG(storagetest.Seed(t, 1), 0)), m, 100)
	for range 2 {
		s, _, _, err := Open("/data", optionsFor(fs, id))
		require.NoError(t, err)
		ws := []consensus.Write{{Membership: []byte("record")}}
		m.Write(ws)
		require.NoError(t, s.Write(ws))
		require.NoError(t, s.Write(w.Next()))
		require.NoError(t, s.Close())
		m.Reopen()
	}
	return fs, m
}

// crashes is what is left of a file system after a crash before each operation that changes it.
type crashes struct {
	fs       *crashableFS
	percents []int // of what was not synced, and is on disk anyway

	mu    sync.Mutex
	rng   *rand.Rand
	left  []*crashableFS
	where []string
}

func (c *crashes) String() string { return "crashes" }

func (c *crashes) MaybeError(op errorfs.Op) error {
	if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
		c.crash(fmt.Sprintf("%v %s", op.Kind, op.Path))
	}
	return nil
}

func (c *crashes) crash(where string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, percent := range c.percents {
		c.left = append(c.left, c.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: c.rng}))
		c.where = append(c.where, fmt.Sprintf("crash before %s, %d%%", where, percent))
	}
}

// crashAtEachStep calls check with what each crash during change leaves. The last crashes come after it.
func crashAtEachStep(t *testing.T, fs *crashableFS, percents []int, change func(*Stopped) error, check func(left vfs.FS, finished bool) error) {
	t.Helper()
	c := &crashes{fs: fs, percents: percents, rng: rand.New(rand.NewPCG(storagetest.Seed(t, 1), 0))}
	require.NoError(t, changeStore(errorfs.Wrap(fs, c), change))
	c.crash("nothing")
	for i, left := range c.left {
		if err := check(left, i >= len(c.left)-len(percents)); err != nil {
			t.Fatalf("%s: %v", c.where[i], err)
		}
	}
	t.Logf("%d crashes", len(c.left))
}

func changeStore(fs vfs.FS, change func(*Stopped) error) error {
	s, err := Take("/data", testOptions(fs))
	if err != nil {
		return err
	}
	return errors.Join(change(s), s.Close())
}

// holds opens the store as a server would, and compares it with want.
func holds(fs vfs.FS, dir string, id Identity, want *storagetest.Model) error {
	s, rec, chunks, err := Open(dir, optionsFor(fs, id))
	if err != nil {
		return err
	}
	if diff := want.Diff(rec, chunks); diff != "" || s.identity.Store != id.Store || !bytes.Equal(s.identity.Members, id.Members) {
		err = fmt.Errorf("%s has identity %+v and differs by %q", dir, s.identity, diff)
	}
	return errors.Join(err, s.Close())
}

func TestAConversionSurvivesACrashAtEachStep(t *testing.T) {
	need.Slow(t)
	fs, contents := usedStore(t, standalone)
	oldFile, err := readTextFile(fs, "/data/STORE")
	require.NoError(t, err)
	convert := func(s *Stopped) error { return s.Convert(converted) }
	crashAtEachStep(t, fs, []int{0, 50, 100}, convert, func(left vfs.FS, finished bool) error {
		if !finished && holds(left, "/data", standalone, contents) == nil {
			if err := changeStore(left, convert); err != nil {
				return err
			}
		}
		if err := holds(left, "/data", converted, contents); err != nil {
			return err
		}
		require.NoError(t, writeTextFile(left, "/data/STORE", oldFile))
		if err := changeStore(left, func(s *Stopped) error { _, _, err := s.Read(); return err }); !errors.Is(err, ErrDamaged) {
			return fmt.Errorf("with the standalone server's identity file put back: %v", err)
		}
		return nil
	})
}

// A rename between directories is atomic on a real file system, but not in this one with half of its changes.
func TestSupersedingSurvivesACrashAtEachStep(t *testing.T) {
	need.Slow(t)
	old := testOptions(nil).Identity
	old.Store = ID{1}
	fs, contents := usedStore(t, old)
	supersede := func(s *Stopped) error { return s.Supersede(successor) }
	interrupted := 0
	crashAtEachStep(t, fs, []int{0, 100}, supersede, func(left vfs.FS, finished bool) (err error) {
		switch id, refusal := Identify("/data", testOptions(left)); {
		case refusal == nil && id.Store == successor.Store:
		case finished:
			err = fmt.Errorf("store %s, %v", id.Store, refusal)
		case errors.Is(refusal, ErrInterrupted):
			interrupted++
			if _, _, _, err := Open("/data", testOptions(left)); !errors.Is(err, ErrInterrupted) {
				return fmt.Errorf("a server that may create a store: %v", err)
			}
			if err := Create("/data", testOptions(left)); !errors.Is(err, ErrInterrupted) {
				return fmt.Errorf("Create: %v", err)
			}
			err = FinishSuperseding("/data", testOptions(left))
		default:
			err = errors.Join(holds(left, "/data", old, contents), changeStore(left, supersede))
		}
		return errors.Join(err, holds(left, "/data", successor, storagetest.NewModel()),
			holds(left, "/data/"+AsideName(successor.Store), old, contents))
	})
	if interrupted == 0 {
		t.Error("no crash came in the middle")
	}
}

func TestAStoreInUseCannotBeTaken(t *testing.T) {
	fs, contents := usedStore(t, standalone)
	running, _, _, err := Open("/data", optionsFor(fs, standalone))
	require.NoError(t, err)
	if _, err := Take("/data", testOptions(fs)); !errors.Is(err, ErrLocked) {
		t.Errorf("got %v", err)
	}
	require.NoError(t, running.Close())
	s, err := Take("/data", testOptions(fs))
	require.NoError(t, err)
	defer s.Close()
	if record, err := s.Membership(); err != nil || !bytes.Equal(record, contents.Membership) {
		t.Errorf("membership record %q, %v", record, err)
	}
	if _, _, _, err := Open("/data", optionsFor(fs, standalone)); !errors.Is(err, ErrLocked) {
		t.Errorf("a server got %v", err)
	}
}

func TestAReservedDirectoryKeepsOthersOut(t *testing.T) {
	fs := vfs.NewMem()
	r, err := Reserve("/data", testOptions(fs))
	require.NoError(t, err)
	if err := Create("/data", testOptions(fs)); !errors.Is(err, ErrLocked) {
		t.Errorf("got %v", err)
	}
	require.NoError(t, errors.Join(r.Create(successor), r.Close()))
	require.NoError(t, holds(fs, "/data", successor, storagetest.NewModel()))
}
