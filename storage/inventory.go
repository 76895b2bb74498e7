package storage

import (
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// inventoryFS knows which files an open store consists of, and so can tell when somebody
// else has removed or replaced one. The kernel does not: writes to a deleted file succeed.
type inventoryFS struct {
	vfs.FS
	dir string

	mu sync.Mutex
	// files is keyed by base name. A file is dropped before the store removes it, and added
	// after the store has made it, so whatever is listed here must exist.
	files map[string]*fileID
}

// fileID tells a file from another of the same name. It is zero on a file system in memory.
type fileID struct{ device, inode uint64 }

// takeInventory lists the store's files among names. Others, such as an operator's notes,
// may come and go.
func takeInventory(fsys vfs.FS, dir string, names []string) *inventoryFS {
	inv := &inventoryFS{FS: fsys, dir: dir, files: map[string]*fileID{}}
	for _, name := range names {
		if name == identityFile || name == watermarkFile || isEngineFile(name) {
			inv.add(name)
		}
	}
	return inv
}

func (inv *inventoryFS) identify(name string) (id fileID, err error) {
	info, err := inv.Stat(inv.PathJoin(inv.dir, name))
	if err != nil {
		return id, err
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		id = fileID{uint64(stat.Dev), stat.Ino} // Dev is an int32 on macOS
	}
	return id, nil
}

// isReal reports whether the files are the kernel's, and not those of a file system in memory.
func (inv *inventoryFS) isReal() bool {
	id := inv.listed(identityFile)
	return id != nil && *id != fileID{}
}

func (inv *inventoryFS) add(path string) {
	name := inv.PathBase(path)
	id, _ := inv.identify(name) // if it is gone already, the next check says so
	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.files[name] = &id
}

func (inv *inventoryFS) drop(path string) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	delete(inv.files, inv.PathBase(path))
}

func (inv *inventoryFS) listed(name string) *fileID {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return inv.files[name]
}

func (inv *inventoryFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	inv.drop(name)
	f, err := inv.FS.Create(name, category)
	if err == nil {
		inv.add(name)
	}
	return f, err
}

func (inv *inventoryFS) Remove(name string) error {
	inv.drop(name)
	return inv.FS.Remove(name)
}

func (inv *inventoryFS) Rename(oldname, newname string) error {
	inv.drop(oldname)
	inv.drop(newname)
	err := inv.FS.Rename(oldname, newname)
	if err == nil {
		inv.add(newname)
	}
	return err
}

func (inv *inventoryFS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	inv.drop(oldname)
	f, err := inv.FS.ReuseForWrite(oldname, newname, category)
	if err == nil {
		inv.add(newname)
	}
	return f, err
}

// check returns ErrLost if a listed file is missing or is another file now.
func (inv *inventoryFS) check(name string) error {
	want := inv.listed(name)
	if want == nil {
		return nil
	}
	id, err := inv.identify(name)
	if err == nil && id == *want || inv.listed(name) != want { // or the store has just changed it itself
		return nil
	}
	file := inv.PathJoin(inv.dir, name)
	switch {
	case err == nil:
		return lost(file, "replaced")
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ESTALE):
		return lost(file, "deleted or moved")
	}
	return ioError(file, "can't be examined", err)
}

func (inv *inventoryFS) checkAll() error {
	inv.mu.Lock()
	names := slices.Sorted(maps.Keys(inv.files))
	inv.mu.Unlock()
	for _, name := range names {
		if err := inv.check(name); err != nil {
			return err
		}
	}
	return nil
}
