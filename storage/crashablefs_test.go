package storage

import (
	"io"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/test/kit/require"
)

// crashableFS is Pebble's file system in memory, made safe to crash while an engine works on it.
// Three of that file system's operations take a read lock twice. If CrashClone asks for the write
// lock in between, both wait for ever.
type crashableFS struct {
	*vfs.MemFS
	mu sync.Mutex // keeps CrashClone apart from those three
}

func newCrashableFS() *crashableFS { return &crashableFS{MemFS: vfs.NewCrashableMem()} }

func (fs *crashableFS) CrashClone(cfg vfs.CrashCloneCfg) *crashableFS {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return &crashableFS{MemFS: fs.MemFS.CrashClone(cfg)}
}

func (fs *crashableFS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.MemFS.ReuseForWrite(oldname, newname, category)
}

func (fs *crashableFS) Link(oldname, newname string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.MemFS.Link(oldname, newname)
}

func (fs *crashableFS) Lock(name string) (io.Closer, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.MemFS.Lock(name)
}

// Without the mutex of crashableFS, this test hangs.
func TestACrashInMemoryMayComeDuringAnyOperation(t *testing.T) {
	const rounds = 20_000
	fs := newCrashableFS()
	var crashing sync.WaitGroup
	crashing.Go(func() {
		for range rounds {
			fs.CrashClone(vfs.CrashCloneCfg{})
		}
	})
	for range rounds {
		lock, err := fs.Lock("/first")
		require.NoError(t, err)
		require.NoError(t, fs.Link("/first", "/second"))
		file, err := fs.ReuseForWrite("/second", "/third", vfs.WriteCategoryUnspecified)
		require.NoError(t, err)
		require.NoError(t, file.Close())
		require.NoError(t, lock.Close())
	}
	crashing.Wait()
}
