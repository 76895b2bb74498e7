package storage

import (
	"errors"
	"sync/atomic"
	"time"

	"ticketing/internal/recent"
)

// Probe finds the faults that Write does not: the loss of a file other than the current log,
// and a disk that hangs while nobody writes. Lost and Waiting report them, and Probe itself
// blocks. Call it regularly, from one goroutine. It does nothing after Close.
func (s *Store) Probe() {
	s.checking.start()
	err := s.checkFiles()
	s.checking.stop()

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.usable() != nil {
		return
	}
	if err != nil {
		s.fatal.raise(err)
	}
	idle := s.probedBatch == s.progress.batch
	s.probedBatch = s.progress.batch
	if idle {
		// Syncing a file without changes need not reach the device, so write the state again.
		s.progress.batch++
		s.encode(nil)
		s.sync()
	}
}

// ProbeSpace returns what is available on the store's file system, and its size. Both are 0 if the
// file system does not know. Call it from the goroutine that calls Probe. Waiting covers it, because
// a hang here would otherwise stop the probes unnoticed.
func (s *Store) ProbeSpace() (freeBytes, totalBytes uint64) {
	s.checking.start()
	defer s.checking.stop()
	return s.space()
}

// checkFiles returns ErrLost unless the directory still holds this store, whole.
func (s *Store) checkFiles() error {
	if err := s.files.checkAll(); err != nil {
		return err
	}
	// Copying another store over this one keeps the inodes. A failure to read proves
	// nothing: the process may be out of file descriptors.
	if id, err := readIdentity(s.dir, s.opt.FS); err == nil && id.Store != s.identity.Store {
		return lost(s.opt.FS.PathJoin(s.dir, identityFile), "overwritten by another store")
	}
	return nil
}

// rootCause returns the loss of the store if that is why err happened, or else err.
func (s *Store) rootCause(err error) error {
	if cause := s.checkFiles(); errors.Is(cause, ErrLost) {
		return cause
	}
	return err
}

// Lost returns an ErrLost once the store's files have been found deleted or replaced, and
// nil until then. It never waits, and is safe for concurrent use.
func (s *Store) Lost() error {
	if err := s.fatal.failure(); errors.Is(err, ErrLost) {
		return err
	}
	return nil
}

// Waiting returns how long the current write or probe has been waiting for the disk, or 0
// if there is none. It never waits, and is safe for concurrent use.
func (s *Store) Waiting() time.Duration { return max(s.writing.elapsed(), s.checking.elapsed()) }

// Syncs returns how long writes have taken lately, those of Probe included. It never waits for the
// disk, and is safe for concurrent use.
func (s *Store) Syncs() recent.Summary { return s.syncs.Summary(time.Since(processStart)) }

// stopwatch times one operation at a time, for other goroutines to see.
type stopwatch struct {
	began atomic.Int64 // nanoseconds after processStart; 0: not running
}

var processStart = time.Now()

func (w *stopwatch) start() { w.began.Store(int64(time.Since(processStart))) }
func (w *stopwatch) stop()  { w.began.Store(0) }

func (w *stopwatch) elapsed() time.Duration {
	if began := w.began.Load(); began != 0 {
		return time.Since(processStart) - time.Duration(began)
	}
	return 0
}
