package storage

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// dirWithRootsFile returns a directory of that user and group, with a store's file that root has made.
func dirWithRootsFile(t *testing.T, user, group int) *os.Root {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, identityFile), nil, 0o600))
	if os.Geteuid() != 0 || os.Chown(dir, user, group) != nil {
		need.Capability(t, "the right to give files away")
	}
	root, err := os.OpenRoot(dir)
	require.NoError(t, err)
	t.Cleanup(func() { root.Close() })
	return root
}

// withFileRightsOf runs f on a thread that has only that user's rights to files, as root has on
// some network file systems. The thread stays locked, so it ends with f.
func withFileRightsOf(user int, f func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		err := syscall.Setfsuid(user)
		if err == nil {
			err = f()
		}
		result <- err
	}()
	return <-result
}

func TestEachFailureToGiveFilesToTheOwnerIsReported(t *testing.T) {
	const owner = 1234
	root := dirWithRootsFile(t, owner, owner)
	for mode, want := range map[fs.FileMode]error{
		0o000: syscall.EACCES, // the directory can't be examined
		0o100: syscall.EACCES, // it can't be listed
		0o700: syscall.EPERM,  // the file can't be given away
	} {
		require.NoError(t, os.Chmod(root.Name(), mode))
		if err := withFileRightsOf(owner, func() error { return giveFiles(root) }); !errors.Is(err, want) {
			t.Errorf("with mode %v: got %v, want %v", mode, err, want)
		}
	}
}

func TestFilesInADirectoryOfRootKeepTheirGroup(t *testing.T) {
	const group = 1234
	root := dirWithRootsFile(t, 0, group)
	require.NoError(t, GiveToOwner(root.Name()))
	info, err := root.Stat(identityFile)
	require.NoError(t, err)
	if info.Sys().(*syscall.Stat_t).Gid == group {
		t.Error("the file has got the group of the directory")
	}
}
