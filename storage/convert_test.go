package storage

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestAnotherIdentityIsAConversionOnlyUntilAMemberHasRunOnTheStore(t *testing.T) {
	next := converted
	next.Node++
	for i, tc := range []struct {
		from, to   Identity
		membership []byte
		want       bool
	}{
		{standalone, next, nil, true},
		{standalone, next, []byte("record"), true},
		{converted, next, nil, true},
		{converted, next, []byte("record"), false},
		{standalone, successor, nil, false},
		{converted, standalone, nil, false},
	} {
		c := contents{identity: identityText(tc.from.complete()), recovered: consensus.Recovered{Membership: tc.membership}}
		if c.mayBecome(tc.to) != tc.want {
			t.Errorf("case %d: want %t", i, tc.want)
		}
	}
}

func TestAConversionIsABatchOfItsOwnAndReportsEachFailure(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, Create("/data", optionsFor(fs, standalone)))
	convert := func(opt Options) error {
		s, err := Take("/data", opt)
		if err != nil {
			return err
		}
		return errors.Join(s.Convert(converted), s.Close())
	}
	files := copyFiles(t, fs)
	for tried := map[string]bool{}; failUntried(t, tried, files, convert); {
	}
	require.NoError(t, convert(testOptions(fs)))
	s, _, _, err := Open("/data", optionsFor(fs, converted))
	require.NoError(t, err)
	defer s.Close()
	if s.progress.batch != 2 {
		t.Errorf("batch %d follows the creation", s.progress.batch)
	}
}

func TestTakeCreatesNoStore(t *testing.T) {
	if _, err := Take("/data", testOptions(vfs.NewMem())); !errors.Is(err, ErrMissing) {
		t.Error(err)
	}
}

func TestAllThatRootHasMadeOfAStoreAndNothingElseGoesToTheOwner(t *testing.T) {
	const owner, other = 1234, 1235
	dir := t.TempDir()
	if err := os.Chown(dir, owner, owner); err != nil {
		need.Capability(t, "the right to give files away")
	}
	owners := map[string]uint32{"000001.log": owner, "000002.log": 0, "000003.log": other, "notes": 0, identityFile: owner, watermarkFile: owner}
	for name := range owners {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	require.NoError(t, os.Link(filepath.Join(dir, "000002.log"), filepath.Join(dir, "second name")))
	require.NoError(t, os.Chown(filepath.Join(dir, "000003.log"), other, other))
	require.NoError(t, errors.Join(GiveToOwner(dir), GiveToOwner(filepath.Join(dir, "missing"))))
	for name, want := range owners {
		info, err := os.Stat(filepath.Join(dir, name))
		require.NoError(t, err)
		if got := info.Sys().(*syscall.Stat_t).Uid; got != want {
			t.Errorf("%s belongs to user %d, want %d", name, got, want)
		}
	}
	if GiveToOwner(filepath.Join(dir, "notes")) == nil {
		t.Error("a file is taken for a directory")
	}
}
