package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
)

// The values of Error.Kind. An error without a kind is an I/O failure.
var (
	ErrMissing      = errors.New("no store")
	ErrExists       = errors.New("store exists")
	ErrInterrupted  = errors.New("recovery interrupted")
	ErrNotAStore    = errors.New("not a store")
	ErrMismatch     = errors.New("store of another server")
	ErrNewer        = errors.New("store of a newer version")
	ErrLocked       = errors.New("store in use")
	ErrDamaged      = errors.New("store corrupt")
	ErrLost         = errors.New("store lost while in use")
	ErrClosed       = errors.New("store closed")
	ErrChunkDropped = fmt.Errorf("chunk of a dropped snapshot: %w", fs.ErrNotExist)
)

// Error describes a problem with a store to its operator.
type Error struct {
	File   string // what it is about
	What   string // what is wrong with it
	Advice string // what to do; may be empty
	Kind   error  // one of the errors above, or nil
	Err    error  // the cause, or nil
}

// Error returns one line: file, problem, cause, advice.
func (e *Error) Error() string {
	s := e.File + ": " + e.What
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	if e.Advice != "" {
		s += "; " + e.Advice
	}
	return s
}

// Unwrap lets errors.Is find the kind and the cause.
func (e *Error) Unwrap() []error {
	var errs []error
	if e.Kind != nil {
		errs = append(errs, e.Kind)
	}
	if e.Err != nil {
		errs = append(errs, e.Err)
	}
	return errs
}

// restoreAdvice is the only remedy for corruption: a partial store is worse than none,
// and an old copy has forgotten held locks.
const restoreAdvice = "no files were modified. Check the disk, then see \"Corruption\" in docs/STORAGE.md:" +
	" in a cluster replace this member's store, and keep this one until that is done; otherwise start on a new directory," +
	" and if any lease is longer than 30s, set --grant-after to the longest"

// damaged reports that file is corrupt.
func damaged(file, format string, args ...any) error {
	return &Error{File: file, What: "corrupt: " + fmt.Sprintf(format, args...), Advice: restoreAdvice, Kind: ErrDamaged}
}

// unreadable reports an error with which the engine refused file. A failed system call is no
// sign of corruption, and the advice for corruption would have a sound store given up.
func unreadable(file string, err error) error {
	if errno := syscall.Errno(0); errors.As(err, &errno) && errno != syscall.ENOENT {
		return ioError(file, "can't be read", err)
	}
	return damaged(file, "%v", err)
}

// lost reports what has happened to a file of an open store.
func lost(file, how string) error {
	return &Error{File: file, What: how + " while the store was in use", Kind: ErrLost,
		Advice: "see \"Disk failures\" in docs/OPERATIONS.md before you restart"}
}

// ioError adds advice to an I/O error.
func ioError(file, what string, err error) error {
	return &Error{File: file, What: what, Advice: ioAdvice(err), Err: err}
}

func ioAdvice(err error) string {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return "the disk is full: free space, then restart"
	case errors.Is(err, syscall.EROFS):
		return "the file system is read-only: check the kernel log, remount it read-write, then restart"
	case errors.Is(err, fs.ErrPermission):
		return "give the server's user read and write access to the directory and its files"
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return "raise the limit on open files, then restart"
	case errors.Is(err, syscall.EIO):
		return "the disk reports an error: check the kernel log, replace the disk if it is failing, then restart"
	}
	return "check the disk, then restart"
}
