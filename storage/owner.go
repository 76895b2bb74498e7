package storage

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// keepPrivate takes the access of other users from dir and the store's files among names, since they have keys, notes
// and tokens. Only an owner may do that, and the directory of a volume often belongs to root. So failures are no reason to stop.
func keepPrivate(dir string, names []string) {
	for _, name := range append([]string{"."}, names...) {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && info.Mode()&0o077 != 0 && (name == "." || isStoreName(name)) {
			_ = os.Chmod(path, info.Mode()&^0o077)
		}
	}
}

// GiveToOwner gives the files that root has made in dir to the owner of dir. An operator who works
// as root would otherwise leave a store that the service's user can't open. It does nothing for
// other users, or if dir does not exist.
func GiveToOwner(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir) // the owner's symbolic links must not lead root out of dir
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = errors.Join(giveFiles(root), root.Close())
	}
	if err != nil {
		return &Error{File: dir, What: "can't give the store's files to the owner of the directory", Err: err,
			Advice: "do that with chown before you start the server"}
	}
	return nil
}

func giveFiles(root *os.Root) error {
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	if owner.Uid == 0 {
		return nil
	}
	entries, err := fs.ReadDir(root.FS(), ".")
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !isStoreName(e.Name()) {
			continue
		}
		info, err := root.Lstat(e.Name())
		if err == nil && madeByRoot(info) {
			err = root.Lchown(e.Name(), int(owner.Uid), int(owner.Gid))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a running server removes files
			return err
		}
	}
	return nil
}

// madeByRoot leaves out a file with a second name, which the owner could have linked here from anywhere.
func madeByRoot(info fs.FileInfo) bool {
	stat := info.Sys().(*syscall.Stat_t)
	return stat.Uid == 0 && (info.IsDir() || info.Mode().IsRegular() && stat.Nlink == 1)
}

func isStoreName(name string) bool {
	own := []string{identityFile, unfinishedFile, nextFile, watermarkFile, watermarkTemp, originFile, originTemp, lockFile}
	return slices.Contains(own, name) || isEngineFile(name) || strings.HasPrefix(name, asidePrefix)
}
