package storage

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// The data directory may be a mount point, so a store can't be set aside by renaming that. Its
// files move into a subdirectory instead, one by one:
//
//  1. nextFile gets the new identity. It means nothing while identityFile exists.
//  2. identityFile moves to movingDir. From here on no program opens either store, and no
//     program creates one, until FinishSuperseding has done the rest.
//  3. The other files follow, and movingDir gets its final name. That shows that any files of the
//     engine that remain are the new store's.
//  4. The new store is built, and nextFile becomes its identityFile.

const (
	asidePrefix = "before-recovery-"
	// movingDir holds the old store while it is incomplete.
	movingDir = asidePrefix + "unfinished"
)

// AsideName returns the subdirectory that has the store which the store with this ID has superseded.
func AsideName(successor ID) string { return asidePrefix + successor.String()[:8] }

// Supersede sets the store aside, whole or damaged, and creates an empty one in its place. Only Close
// may follow. After a crash the old store is as it was, or the directory gives ErrInterrupted, or
// the new store is complete.
func (s *Stopped) Supersede(next Identity) error {
	next.check()
	fsys := s.opt.FS
	if err := writeTextFile(fsys, fsys.PathJoin(s.dir, nextFile), identityText(next.complete())); err != nil {
		return err
	}
	if err := fsys.MkdirAll(fsys.PathJoin(s.dir, movingDir), 0o700); err != nil {
		return ioError(fsys.PathJoin(s.dir, movingDir), "can't be created", err)
	}
	if err := syncDir(fsys, s.dir); err != nil {
		return err
	}
	if err := moveAside(s.dir, s.opt, []string{identityFile}); err != nil {
		return err
	}
	return finishSuperseding(s.dir, s.opt, s.lock)
}

// FinishSuperseding completes a Supersede that was interrupted, and does nothing if there is none.
func FinishSuperseding(dir string, opt Options) error {
	opt = opt.withDefaults()
	if what, _, err := inspectDir(opt.FS, dir); err != nil || what != superseding {
		return err
	}
	lock, err := lockDir(dir, opt.FS)
	if err != nil {
		return err
	}
	return errors.Join(finishSuperseding(dir, opt, lock), unlock(dir, lock))
}

func finishSuperseding(dir string, opt Options, lock *pebble.Lock) error {
	what, names, err := inspectDir(opt.FS, dir)
	if err != nil || what != superseding { // another process was faster to the lock
		return err
	}
	next, err := readIdentityFile(opt.FS, opt.FS.PathJoin(dir, nextFile))
	if err != nil {
		return err
	}
	aside := opt.FS.PathJoin(dir, AsideName(next.Store))
	if _, err := opt.FS.Stat(aside); errors.Is(err, fs.ErrNotExist) {
		others := func(name string) bool { return name != watermarkFile && !isEngineFile(name) }
		if err := moveAside(dir, opt, slices.DeleteFunc(names, others)); err != nil {
			return err
		}
		if err := rename(opt.FS, dir, movingDir, AsideName(next.Store)); err != nil {
			return err
		}
	} else if err != nil {
		return ioError(aside, "can't be examined", err)
	}
	if err := syncDir(opt.FS, dir); err != nil { // an earlier attempt may have ended before its sync
		return err
	}
	if err := clearUnfinished(dir, opt.FS); err != nil {
		return err
	}
	return buildAndCommit(dir, opt, next, lock, nextFile)
}

// moveAside moves files into movingDir, and makes that durable.
func moveAside(dir string, opt Options, names []string) error {
	fsys, to := opt.FS, opt.FS.PathJoin(dir, movingDir)
	for _, name := range names {
		if err := fsys.Rename(fsys.PathJoin(dir, name), fsys.PathJoin(to, name)); err != nil {
			return ioError(fsys.PathJoin(dir, name), "can't be moved to "+to, err)
		}
	}
	if err := syncDir(fsys, to); err != nil {
		return err
	}
	return syncDir(fsys, dir)
}

func interruptedError(dir string) error {
	return &Error{File: dir, What: "a recovery was interrupted here", Kind: ErrInterrupted,
		Advice: "run `ticketd recover` again to finish it"}
}
