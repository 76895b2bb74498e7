package main

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/internal/sleep"
	"ticketing/server"
)

// A server without a store cannot know whether it is new or has lost its locks, so by default it waits. But a newcomer's
// first start must not. If a server listens only on loopback, every holder is on this machine, and has got its lock from a
// server on one of the same ports. So each server keeps a mark fresh for each of its ports, and one that finds no fresh
// mark knows that nothing is held. A reboot may remove the marks, since it ends the holders too.
//
// A store lacks locks too if another one has served in its place: the server was started from another directory, or
// before its volume was mounted. So a standalone server also marks its address, and touches its data directory each time.
// A mark that is younger than the directory is another server's.

const (
	// A mark is at most markInterval old when its server ends, so it outlasts the default leases of that server.
	markInterval = 10 * time.Second
	markLifetime = time.Minute
	// markLead is by how much a mark may be younger than the data directory that was touched with it.
	markLead = 5 * time.Second
)

// portMarks is the directory with the marks, which all users of a machine must share.
type portMarks string

// machineMarks are in /run/lock, unless this system lacks it or keeps it for root.
var machineMarks = func() portMarks {
	if info, err := os.Stat("/run/lock"); err == nil && info.Mode()&0o002 != 0 {
		return "/run/lock"
	}
	return "/tmp"
}

// configureWaitingPeriod fills in what the flags say about it.
func (f *serveFlags) configureWaitingPeriod(cfg *server.Config) {
	switch {
	case f.GrantAfter != nil:
		cfg.GrantAfter, cfg.NothingHeld = *f.GrantAfter, *f.GrantAfter == 0
	case f.MaxLease == 0:
		cfg.GrantAfter, cfg.GrantAfterIsDefault = server.GrantAfterDefault, true
	}
	if cfg.NothingHeld { // as in tests, whose many ports would make newcomers wait
		return
	}
	marks, log := machineMarks(), cfg.Log
	cfg.Listening = func(ctx context.Context, at server.Addresses) {
		refresh := func() {
			if err := marks.refresh(cfg, at); err != nil {
				log.Debug("could not mark this server's ports as used", "error", err)
			}
		}
		refresh()
		go func() {
			for sleep.For(ctx, markInterval) {
				refresh()
			}
		}()
	}
}

// files returns the marks of the ports for clients. Port 0 has none: no client can be waiting for a port that the system picks.
func (m portMarks) files(at server.Addresses) (files []string) {
	at.Peer = ""
	for _, a := range addressFlags(at) {
		_, service, _ := net.SplitHostPort(a.value)
		if port, _ := net.LookupPort("tcp", service); port != 0 {
			files = append(files, filepath.Join(string(m), "ticketd-port-"+strconv.Itoa(port)))
		}
	}
	return files
}

// showUnused reports whether no server has used these ports lately. The lack of a mark shows that only where a
// server can keep one. In our image it cannot, and a holder beside the container may outlive it.
func (m portMarks) showUnused(at server.Addresses) bool {
	return !slices.ContainsFunc(m.files(at), func(file string) bool {
		info, err := os.Lstat(file)
		if errors.Is(err, fs.ErrNotExist) {
			return unix.Access(string(m), unix.W_OK|unix.X_OK) != nil
		}
		return err != nil || time.Since(info.ModTime()) < markLifetime || unix.Access(file, unix.W_OK) != nil
	})
}

// addressFile returns the mark of a standalone server's address, or "". Its port alone would not do, since
// servers at different addresses of a machine may share that.
func (m portMarks) addressFile(cfg *server.Config) string {
	at := cfg.Addresses
	address := cmp.Or(at.Listen, at.TLS, at.Wire3, at.Wire3TLS)
	if cfg.Member != nil || address == "" || strings.HasSuffix(address, ":0") {
		return ""
	}
	return filepath.Join(string(m), "ticketd-address-"+address)
}

// showOvertaken reports whether another server has used the address since the store in cfg.DataDir was last used, and so
// lately that its locks may still be held.
func (m portMarks) showOvertaken(cfg *server.Config) bool {
	mark, markErr := os.Lstat(m.addressFile(cfg))
	dir, dirErr := os.Stat(cfg.DataDir)
	return markErr == nil && dirErr == nil && mark.ModTime().Sub(dir.ModTime()) > markLead &&
		time.Since(mark.ModTime()) < cfg.OwnWaitingPeriod()+2*markInterval
}

// refresh is for the server of cfg, which listens at these addresses. It follows no links and opens no mark that
// exists, because any user may have put it there.
func (m portMarks) refresh(cfg *server.Config, at server.Addresses) (failures error) {
	files := m.files(at)
	if file := m.addressFile(cfg); file != "" {
		if !cfg.Memory {
			failures = unix.UtimesNano(cfg.DataDir, nil)
		}
		if failures == nil { // or the next start would take the mark for another server's
			files = append(files, file)
		}
	}
	for _, file := range files {
		mark, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o666)
		if err == nil {
			err = errors.Join(mark.Chmod(0o666), mark.Close()) // the next server may be another user's
		} else if errors.Is(err, fs.ErrExist) {
			err = unix.UtimesNanoAt(unix.AT_FDCWD, file, nil, unix.AT_SYMLINK_NOFOLLOW)
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
