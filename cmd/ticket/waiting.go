package main

import (
	"io"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// noticeableWait is how long ticket waits before it says what for.
const noticeableWait = 500 * time.Millisecond

// showWaiting tells a person at a terminal what takes so long, unless stop is called
// first. stop never waits for the terminal.
func (o *output) showWaiting(what string, wait time.Duration) (stop func() bool) {
	return time.AfterFunc(noticeableWait, func() {
		switch {
		case !o.hasAudience():
		case wait == forever:
			o.warnf("waiting for %s", what)
		default:
			o.warnf("waiting up to %v for %s", wait, what)
		}
	}).Stop
}

// hasAudience reports whether a person reads standard error, and wants more than errors.
func (o *output) hasAudience() bool { return !o.quiet && !o.json && isWatched(o.stderr) }

// isWatched reports whether w is a terminal on which ticket is not a background
// job, which writing might stop.
func isWatched(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	if _, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err != nil {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP)
	return err != nil || foreground == syscall.Getpgrp()
}
