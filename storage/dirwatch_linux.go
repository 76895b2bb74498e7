//go:build !portable

package storage

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// dirWatch tells whether a file may have left a directory. Each write has to know that its
// log file is still there, and looking the file up every time is expensive: it adds a fifth
// to the processor time of a lone client's requests. One reason is that, once a file's times
// have been read, recent versions of Linux update its inode with the next write.
//
// The kernel queues an inotify event before the call that caused it returns. So a write that
// begins after a deletion is sure to learn of it.
//
// The zero value watches nothing, and always suspects a change.
type dirWatch struct {
	fd     int
	active bool
	events [unix.SizeofInotifyEvent + unix.NAME_MAX + 1]byte // room for the largest event
}

// start begins to watch dir. If it cannot, for example at the user's limit on inotify
// instances, the store is slower but as safe.
func (w *dirWatch) start(dir string) {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return
	}
	w.fd, w.active = fd, true
	const departures = unix.IN_DELETE | unix.IN_MOVE | unix.IN_DELETE_SELF | unix.IN_MOVE_SELF
	if _, err := unix.InotifyAddWatch(fd, dir, departures); err != nil {
		w.stop()
	}
}

// mayHaveChanged reports false if, since the last call, no file was deleted, moved or
// replaced, and the directory itself was not either.
func (w *dirWatch) mayHaveChanged() bool {
	if !w.active {
		return true
	}
	for changed := false; ; changed = true {
		// The read never blocks, so the scheduler need not know of it.
		_, _, errno := syscall.RawSyscall(unix.SYS_READ, uintptr(w.fd), uintptr(unsafe.Pointer(&w.events)), uintptr(len(w.events)))
		if errno != 0 {
			return changed || errno != unix.EAGAIN
		}
	}
}

func (w *dirWatch) stop() {
	if w.active {
		w.active = false
		_ = unix.Close(w.fd) // nothing was written, so nothing can be lost
	}
}
