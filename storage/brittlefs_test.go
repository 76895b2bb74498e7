package storage

import (
	"io/fs"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// brittleFS fails the first operation that breaks selects, with EIO. Unlike errorfs it can fail
// the closing of a file too, and it knows which files are open.
type brittleFS struct {
	vfs.FS

	mu     sync.Mutex
	breaks func(errorfs.Op) bool
	failed *errorfs.Op
	open   map[*brittleFile]bool
}

func newBrittleFS(base vfs.FS, breaks func(errorfs.Op) bool) *brittleFS {
	b := &brittleFS{breaks: breaks, open: map[*brittleFile]bool{}}
	b.FS = errorfs.Wrap(base, errorfs.InjectorFunc(b.inject))
	return b
}

func (b *brittleFS) inject(op errorfs.Op) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failed != nil || b.breaks == nil || !b.breaks(op) {
		return nil
	}
	b.failed = &op
	return &fs.PathError{Op: "injected", Path: op.Path, Err: syscall.EIO}
}

func (b *brittleFS) breakNext(breaks func(errorfs.Op) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.breaks, b.failed = breaks, nil
}

// failure returns the operation that has failed, or nil.
func (b *brittleFS) failure() *errorfs.Op {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failed
}

func (b *brittleFS) openFiles() (names []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for f := range b.open {
		names = append(names, f.name)
	}
	return names
}

// closeOfReader is the kind of an operation that closes a file which was opened for reading.
// errorfs has no such kind.
const closeOfReader errorfs.OpKind = -1

type brittleFile struct {
	vfs.File
	fs      *brittleFS
	name    string
	closing errorfs.OpKind
}

func (b *brittleFS) track(name string, closing errorfs.OpKind, f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	tracked := &brittleFile{f, b, name, closing}
	b.open[tracked] = true
	return tracked, nil
}

func (b *brittleFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := b.FS.Create(name, category)
	return b.track(name, errorfs.OpFileClose, f, err)
}

func (b *brittleFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := b.FS.OpenReadWrite(name, category, opts...)
	return b.track(name, errorfs.OpFileClose, f, err)
}

func (b *brittleFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := b.FS.Open(name, opts...)
	return b.track(name, closeOfReader, f, err)
}

func (b *brittleFS) OpenDir(name string) (vfs.File, error) {
	f, err := b.FS.OpenDir(name)
	return b.track(name, errorfs.OpFileClose, f, err)
}

func (f *brittleFile) Close() error {
	f.fs.mu.Lock()
	delete(f.fs.open, f)
	f.fs.mu.Unlock()
	if err := f.File.Close(); err != nil {
		return err
	}
	return f.fs.inject(errorfs.Op{Kind: f.closing, Path: f.name})
}

func ofKind(kind errorfs.OpKind) func(errorfs.Op) bool {
	return func(op errorfs.Op) bool { return op.Kind == kind }
}

// unlessFatal runs f, and returns its error, or else the one that OnFatal got while f was blocked.
func unlessFatal(opt Options, f func(Options) error) (wasFatal bool, err error) {
	var returned atomic.Bool
	err = untilFatal(opt, func(opt Options) error {
		defer returned.Store(true)
		return f(opt)
	})
	return !returned.Load(), err
}
