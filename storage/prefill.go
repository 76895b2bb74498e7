package storage

import (
	"os"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
)

var pageBytes = int64(os.Getpagesize())

// prefillFS keeps zeros ahead of the end of the write-ahead log. A sync is faster if
// the file does not grow, because its length need not be made durable too. Readers
// treat the zeros like the old contents of a recycled file: as the end of the log.
//
// Filling in small steps covers a file of any length, without a pause when it is
// created and without writing zeros that are never used.
type prefillFS struct {
	vfs.FS
	stepBytes int64

	// Bytes written to all log files; see DiskWrites.
	records, padding, zeros atomic.Int64
}

func isLog(name string) bool {
	_, _, ok := wal.ParseLogFilename(name)
	return ok
}

func (fs *prefillFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	if err != nil || !isLog(fs.PathBase(name)) {
		return f, err
	}
	// WATERMARK is about to name the file, so its inode must survive a crash.
	return &prefillFile{File: f, fs: fs}, f.Sync()
}

// ReuseForWrite is only called for log files.
func (fs *prefillFS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	info, err := fs.Stat(oldname)
	if err != nil {
		return nil, err
	}
	f, err := fs.FS.ReuseForWrite(oldname, newname, category)
	if err != nil {
		return nil, err
	}
	return &prefillFile{File: f, fs: fs, filled: info.Size()}, nil
}

// prefillFile is a log file. Pebble writes it in sequence from one goroutine at a time.
//
// It grows one page per system call. Linux sizes the units of its page cache (folios)
// after the write that creates them, up to megabytes, and from then on each small
// write and sync processes a whole unit.
type prefillFile struct {
	vfs.File
	fs *prefillFS

	end    int64 // of the records
	synced int64 // end at the last sync
	filled int64 // writing up to here does not grow the file
}

func (f *prefillFile) Write(p []byte) (written int, err error) {
	f.end += int64(len(p))
	if f.end <= f.filled {
		return f.File.Write(p)
	}
	for page := range slices.Chunk(p, int(pageBytes)) {
		n, err := f.File.Write(page)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// SyncData adds zeros if this sync has to record a new length anyway.
func (f *prefillFile) SyncData() error {
	records := f.end - f.synced
	if records == 0 {
		return f.File.SyncData()
	}
	if f.end > f.filled && records < largeWriteBytes {
		if err := f.fill(); err != nil {
			return err
		}
	}
	f.fs.records.Add(records)
	f.fs.padding.Add(f.synced%pageBytes + roundUpToPage(f.end) - f.end)
	f.synced = f.end
	return f.File.SyncData()
}

func (f *prefillFile) fill() error {
	zeros, start := make([]byte, pageBytes), roundUpToPage(f.end)
	for f.filled = start; f.filled < start+f.fs.stepBytes; f.filled += pageBytes {
		if _, err := f.WriteAt(zeros, f.filled); err != nil {
			return err
		}
	}
	f.fs.zeros.Add(f.filled - start)
	return nil
}

func roundUpToPage(n int64) int64 { return (n + pageBytes - 1) / pageBytes * pageBytes }
