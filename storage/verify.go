package storage

import (
	"bytes"
	"errors"
	"io/fs"
	"regexp"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
)

// verifier checks, without modifying the store, that no batch is missing. Batches are
// numbered from 1. Each one, up to the highest that any file mentions, must be in a
// log file or in a table that the MANIFEST lists.
type verifier struct {
	dir      string
	opt      Options
	identity Identity
	lock     *pebble.Lock
	names    []string // in dir

	mark     watermark
	manifest string     // path of the active one
	logs     []*logFile // by number
}

// verify returns what the store holds.
func (v *verifier) verify() (*contents, error) {
	if err := v.checkFiles(); err != nil {
		return nil, err
	}
	db, err := v.openEngine()
	if err != nil {
		return nil, v.explain(err)
	}
	c, err := v.checkEngine(db)
	return c, errors.Join(err, db.Close())
}

// openEngine opens the engine for reading.
func (v *verifier) openEngine() (*pebble.DB, error) {
	logger := engineLogger{v.opt.Logger, v.dir, &fatal{hook: v.opt.OnFatal}}
	o := engineOptions(readOnlyFS{v.opt.FS}, v.opt.memTable, logger, quietListener())
	o.ReadOnly, o.ErrorIfNotExists, o.Lock = true, true, v.lock
	return pebble.Open(v.dir, o)
}

// checkFiles runs the checks that the engine omits, before the engine opens the files.
func (v *verifier) checkFiles() error {
	var err error
	if v.names, err = v.opt.FS.List(v.dir); err != nil {
		return ioError(v.dir, "can't be read", err)
	}
	file := v.opt.FS.PathJoin(v.dir, watermarkFile)
	text, err := readTextFile(v.opt.FS, file)
	if err != nil {
		return err
	}
	if v.mark, err = parseWatermark(file, text); err != nil {
		return err
	}
	if err := v.checkNames(); err != nil {
		return err
	}
	if err := v.checkManifest(); err != nil {
		return err
	}
	return v.readLogs()
}

// checkEngine reads everything through the engine, opened for reading.
func (v *verifier) checkEngine(db *pebble.DB) (*contents, error) {
	if err := v.checkTables(db); err != nil {
		return nil, err
	}
	codec := newRecordCodec(v.identity.Store)
	c, err := load(v.manifest, db, codec)
	if err != nil {
		return nil, err
	}
	c.converting = !bytes.Equal(c.identity, identityText(v.identity))
	if c.converting && !c.mayBecome(v.identity) {
		return nil, damaged(v.opt.FS.PathJoin(v.dir, identityFile), "this identity file belongs to a different store")
	}
	flushed, err := flushedBatch(db, codec)
	if err != nil {
		return nil, ioError(v.dir, "can't be read", err)
	}
	return c, v.checkBatchSequence(flushed, c.state.batch)
}

// checkBatchSequence looks for a gap after the last flushed batch. It blames the file
// before the gap: a log file, or the MANIFEST, which may have lost its last table.
func (v *verifier) checkBatchSequence(flushed, read uint64) error {
	have, file := flushed, v.manifest
	for _, l := range v.logs {
		for _, r := range l.runs {
			if r.first > have+1 {
				return damaged(file, "batches %d to %d are missing: the next one is in %s",
					have+1, r.first-1, l.path)
			}
			if r.last > have {
				have, file = r.last, l.path
			}
		}
	}
	newest := logName(v.opt.FS, v.dir, v.mark.log)
	switch {
	case v.mark.log != 0 && v.log(v.mark.log) == nil:
		return damaged(newest, "missing: it was the newest log file")
	case v.mark.batch > have:
		return damaged(file, "batches %d to %d are missing: %s refers to them", have+1, v.mark.batch, watermarkFile)
	case read != have:
		return damaged(file, "the storage engine recovers batches only up to %d, but batch %d exists", read, have)
	}
	return nil
}

// flushedBatch returns the number of the last batch that is in a table.
func flushedBatch(db *pebble.DB, codec recordCodec) (uint64, error) {
	iter, err := db.NewIter(&pebble.IterOptions{
		LowerBound:                keyState,
		UpperBound:                append(bytes.Clone(keyState), 0),
		OnlyReadGuaranteedDurable: true, // skips what is only in log files
	})
	if err != nil {
		return 0, err
	}
	defer iter.Close()
	if !iter.First() {
		return 0, iter.Error()
	}
	st, _ := codec.parseState(iter.Value()) // load has checked the newest; an older one may be damaged
	return st.batch, nil
}

// missingTable finds the number of a table that the engine misses.
var missingTable = regexp.MustCompile(`file (\d+) \(type sstable\)`)

// explain turns an error of the engine into one that says which file.
func (v *verifier) explain(err error) error {
	var path *fs.PathError
	var errno syscall.Errno
	switch {
	case errors.As(err, &path) && !errors.Is(err, fs.ErrNotExist):
		return ioError(path.Path, "can't be read", err)
	case errors.As(err, &errno) && errno != syscall.ENOENT:
		return ioError(v.dir, "can't be read", err)
	}
	if m := missingTable.FindStringSubmatch(err.Error()); m != nil {
		return damaged(v.opt.FS.PathJoin(v.dir, m[1]+".sst"),
			"missing, or the end of %s is corrupt", v.manifest)
	}
	if err := v.brokenLog(); err != nil {
		return err
	}
	if err := v.brokenOptions(); err != nil {
		return err
	}
	return damaged(v.dir, "rejected by the storage engine: %v", err)
}

// brokenLog says where a log file is broken that the engine has refused.
func (v *verifier) brokenLog() error {
	for _, l := range v.logs {
		if l.found.gapAt >= 0 {
			return damaged(l.path, "unreadable at byte %d, with valid records after it", l.found.gapAt)
		}
	}
	for _, l := range v.logs[:max(0, len(v.logs)-1)] {
		if !l.found.closed {
			return damaged(l.path, "truncated; only the newest log file may be incomplete")
		}
	}
	return nil
}

// brokenOptions says which file of the engine's options it can't accept.
func (v *verifier) brokenOptions() error {
	for _, name := range v.names {
		if !strings.HasPrefix(name, optionsPrefix) {
			continue
		}
		path := v.opt.FS.PathJoin(v.dir, name)
		text, err := readTextFile(v.opt.FS, path)
		if err != nil {
			return err
		}
		var o pebble.Options
		o.EnsureDefaults()
		if err := o.CheckCompatibility(v.dir, string(text)); err != nil {
			return damaged(path, "%v", err)
		}
		if err := o.Parse(string(text), nil); err != nil {
			return damaged(path, "%v", err)
		}
	}
	return nil
}
