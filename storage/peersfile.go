package storage

import (
	"errors"
	"io"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// PeersFile lies beside a member's store while "ticketd serve --peer" is in use. It is no part of the
// store, and releases that do not know it ignore it.
const PeersFile = "PEERS"

// ReadPeersFile returns the contents of PeersFile in dir, or nil if there is none. fsys may be nil.
func ReadPeersFile(fsys vfs.FS, dir string) ([]byte, error) {
	fsys = Options{FS: fsys}.withDefaults().FS
	path := fsys.PathJoin(dir, PeersFile)
	f, err := fsys.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, ioError(path, "can't be read", err)
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	if err != nil {
		return nil, ioError(path, "can't be read", err)
	}
	return text, nil
}

// WritePeersFile replaces PeersFile in dir atomically, or removes it if text is nil. fsys may be nil.
func WritePeersFile(fsys vfs.FS, dir string, text []byte) error {
	fsys = Options{FS: fsys}.withDefaults().FS
	if text == nil {
		path := fsys.PathJoin(dir, PeersFile)
		if err := fsys.Remove(path); err != nil {
			return ioError(path, "can't be removed", err)
		}
		return syncDir(fsys, dir)
	}
	const draft = PeersFile + ".tmp"
	if err := writeTextFile(fsys, fsys.PathJoin(dir, draft), text); err != nil {
		return err
	}
	return rename(fsys, dir, draft, PeersFile)
}
