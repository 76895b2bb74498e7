package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// presence is what a directory holds, judged by names alone.
type presence int

const (
	absent      presence = iota // nothing, or no directory
	unfinished                  // a store whose making was cut short: nothing was ever in it
	present                     // a store, whole or damaged
	superseding                 // between two stores; see supersede.go
	foreign                     // something else
)

// lockFile is the engine's, and empty.
const lockFile = "LOCK"

// lostAndFound is in the root of a freshly made file system.
const lostAndFound = "lost+found"

// inspectDir classifies dir by its file names.
func inspectDir(fsys vfs.FS, dir string) (presence, []string, error) {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return absent, nil, nil
	}
	if err != nil {
		return absent, nil, ioError(dir, "can't be read", err)
	}
	// A Create that was interrupted at its start leaves only an empty lock file.
	names = slices.DeleteFunc(names, func(n string) bool { return n == lostAndFound || n == lockFile })
	slices.Sort(names)
	switch {
	case len(names) == 0:
		return absent, names, nil
	case slices.Contains(names, nextFile) && !slices.Contains(names, identityFile):
		return superseding, names, nil
	case slices.Contains(names, identityFile), slices.Contains(names, watermarkFile) && !slices.Contains(names, unfinishedFile):
		return present, names, nil
	case slices.Contains(names, unfinishedFile):
		return unfinished, names, nil
	}
	return foreign, names, nil
}

// Create atomically creates a store in dir, which must be empty or missing. It removes
// the remains of an interrupted Create and never touches an existing store.
func Create(dir string, opt Options) error {
	opt.Identity.check()
	r, err := Reserve(dir, opt)
	if err != nil {
		return err
	}
	return errors.Join(r.Create(opt.Identity), r.Close())
}

// Reserved is a directory in which a store can be created, and which nobody else can use until Close.
type Reserved struct {
	dir  string
	opt  Options
	lock *pebble.Lock
}

// Reserve is the first half of Create, for a caller that must know that it can have a store before
// it knows the store's identity.
func Reserve(dir string, opt Options) (*Reserved, error) {
	opt = opt.withDefaults()
	if err := checkVacant(dir, opt.FS); err != nil {
		return nil, err
	}
	if err := makeDir(opt.FS, dir); err != nil {
		return nil, err
	}
	lock, err := lockDir(dir, opt.FS)
	if err != nil {
		return nil, err
	}
	err = checkVacant(dir, opt.FS) // another process may have had the lock meanwhile
	if err == nil {
		err = writeTextFile(opt.FS, opt.FS.PathJoin(dir, unfinishedFile), nil) // shows that dir can be written
	}
	if err != nil {
		return nil, errors.Join(err, unlock(dir, lock))
	}
	return &Reserved{dir: dir, opt: opt, lock: lock}, nil
}

// Create writes all files, then commits the store by renaming its identity file.
func (r *Reserved) Create(id Identity) error {
	id.check()
	id = id.complete()
	if err := r.begin(id); err != nil {
		return err
	}
	return buildAndCommit(r.dir, r.opt, id, r.lock, unfinishedFile)
}

// begin marks the directory durably as that of an unfinished store.
func (r *Reserved) begin(id Identity) error {
	fsys := r.opt.FS
	if err := clearUnfinished(r.dir, fsys); err != nil {
		return err
	}
	if err := writeTextFile(fsys, fsys.PathJoin(r.dir, unfinishedFile), identityText(id)); err != nil {
		return err
	}
	return syncDir(fsys, r.dir)
}

// Rehearse is Create without its last step, so it fails where that would, as on a full disk. It leaves an unfinished store.
func (r *Reserved) Rehearse() error {
	id := Identity{Mode: ModeSingle}.complete()
	if err := r.begin(id); err != nil {
		return err
	}
	return build(r.dir, r.opt, id, r.lock)
}

// Close lets others use the directory.
func (r *Reserved) Close() error { return unlock(r.dir, r.lock) }

// checkVacant requires that dir holds nothing but the remains of an interrupted Create.
func checkVacant(dir string, fsys vfs.FS) error {
	what, names, err := inspectDir(fsys, dir)
	switch what {
	case present:
		return &Error{File: dir, What: "already contains a store", Kind: ErrExists,
			Advice: "use it, or choose another directory"}
	case superseding:
		return interruptedError(dir)
	case foreign:
		return foreignError(dir, names)
	}
	return err
}

func foreignError(dir string, names []string) error {
	return &Error{File: dir, Kind: ErrNotAStore,
		What:   fmt.Sprintf("contains %q, which is not part of a store", names[0]),
		Advice: "check the path, or choose an empty directory"}
}

// buildAndCommit writes the files of an empty store, and then renames draft, which has its identity.
func buildAndCommit(dir string, opt Options, id Identity, lock *pebble.Lock, draft string) error {
	if err := build(dir, opt, id, lock); err != nil {
		return err
	}
	return rename(opt.FS, dir, draft, identityFile)
}

func build(dir string, opt Options, id Identity, lock *pebble.Lock) error {
	if err := untilFatal(opt, func(opt Options) error { return buildEngine(dir, opt, id, lock) }); err != nil {
		return err
	}
	if err := writeTextFile(opt.FS, opt.FS.PathJoin(dir, watermarkFile), watermarkText(watermark{batch: 1})); err != nil {
		return err
	}
	return syncDir(opt.FS, dir)
}

// makeDir creates dir and syncs all its parents, which an interrupted attempt may have
// created without syncing.
func makeDir(fsys vfs.FS, dir string) error {
	if err := fsys.MkdirAll(dir, 0o700); err != nil {
		return ioError(dir, "can't be created", err)
	}
	for d := dir; ; {
		parent := fsys.PathDir(d)
		if parent == d {
			return nil
		}
		if err := syncDir(fsys, parent); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
		d = parent
	}
}

// engineFile matches the names that the engine gives to its files, and no more. An operator's
// file that passed for one would be deleted with an unfinished store, and its removal from
// an open store would stop the server.
var engineFile = regexp.MustCompile(`^(\d+\.(log|sst)|temporary\.\d+\.dbtmp|(MANIFEST|OPTIONS)-\d+|` +
	`marker\.[a-z-]+\.\d+\.(MANIFEST-)?\d+)$`)

func isEngineFile(name string) bool { return engineFile.MatchString(name) }

// clearUnfinished removes what an earlier build left, and nothing else.
func clearUnfinished(dir string, fsys vfs.FS) error {
	names, err := fsys.List(dir)
	if err != nil {
		return ioError(dir, "can't be read", err)
	}
	for _, name := range names {
		if name != watermarkFile && !isEngineFile(name) {
			continue
		}
		if err := fsys.Remove(fsys.PathJoin(dir, name)); err != nil {
			return ioError(fsys.PathJoin(dir, name), "can't be removed", err)
		}
	}
	return nil
}

// buildEngine makes the engine's files, with batch 1: the identity.
func buildEngine(dir string, opt Options, id Identity, lock *pebble.Lock) error {
	f := &fatal{hook: opt.OnFatal}
	o := engineOptions(&failStopFS{opt.FS, f}, opt.memTable, engineLogger{opt.Logger, dir, f}, listener(opt.Logger, dir, f))
	o.ErrorIfExists, o.Lock = true, lock
	db, err := pebble.Open(dir, o)
	if err != nil {
		return ioError(dir, "can't be initialized", err)
	}
	b := db.NewBatch()
	writeFirstBatch(b, id)
	if err := b.Commit(pebble.Sync); err != nil {
		return ioError(dir, "can't be initialized", err)
	}
	if err := db.Close(); err != nil {
		return ioError(dir, "can't be initialized", err)
	}
	return nil
}

// writeFirstBatch fills batch 1.
func writeFirstBatch(b *pebble.Batch, id Identity) {
	codec := newRecordCodec(id.Store)
	op := b.SetDeferred(len(keyState), stateLen)
	copy(op.Key, keyState)
	codec.putState(op.Value, state{batch: 1})
	op.Finish()
	codec.putIdentity(b, id)
}

// putIdentity adds m/ident to b.
func (c recordCodec) putIdentity(b *pebble.Batch, id Identity) {
	text := identityText(id)
	op := b.SetDeferred(len(keyIdent), valueHeaderLen+len(text))
	copy(op.Key, keyIdent)
	copy(op.Value[valueHeaderLen:], text)
	c.putChecksum(keyIdent, op.Value)
	op.Finish()
}

// lockDir keeps other processes out of dir.
func lockDir(dir string, fsys vfs.FS) (*pebble.Lock, error) {
	lock, err := pebble.LockDirectory(dir, fsys)
	if err == nil {
		return lock, nil
	}
	file := fsys.PathJoin(dir, lockFile)
	if pathErr := (*fs.PathError)(nil); errors.As(err, &pathErr) {
		return nil, ioError(file, "can't be opened", err)
	}
	return nil, &Error{File: file, What: "another process uses this store", Kind: ErrLocked, Err: err,
		Advice: "stop it first, or choose another directory; don't remove the file"}
}

func unlock(dir string, lock *pebble.Lock) error {
	if err := lock.Close(); err != nil {
		return ioError(dir, "can't be unlocked", err)
	}
	return nil
}
