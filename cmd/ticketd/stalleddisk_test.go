package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// stallVariable names a file. While it exists, the server's disk hangs.
const stallVariable = "STALL_DISK_IF_EXISTS"

func stallingFS(trigger string) vfs.FS {
	return errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(errorfs.Op) error {
		for ; ; <-time.After(50 * time.Millisecond) {
			if _, err := os.Stat(trigger); err != nil {
				return nil
			}
		}
	}))
}

// serveAndStall starts a server under a fake systemd, then stalls its disk.
func serveAndStall(t *testing.T) (*process, *fakeSystemd) {
	systemd, trigger := newFakeSystemd(t), filepath.Join(t.TempDir(), "stall")
	s := serveEnv(t, append(systemd.env, stallVariable+"="+trigger), "--data-dir", t.TempDir())
	systemd.await("READY=1\nSTATUS=ready")
	if err := os.WriteFile(trigger, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return s, systemd
}

// The server is idle, so only closing the store waits for the disk.
func TestStopDoesNotWaitForAStalledDisk(t *testing.T) {
	t.Parallel()
	s, systemd := serveAndStall(t)
	s.signal(syscall.SIGTERM)
	systemd.await("STOPPING=1")
	if code := s.exit(); code != exitFailure || strings.Contains(s.Log.String(), "msg=stopped") {
		t.Errorf("exit code %d:\n%s", code, &s.Log)
	}
}

func TestStalledWriteIsLoggedAndFeedsTheWatchdog(t *testing.T) {
	t.Parallel()
	s, systemd := serveAndStall(t)
	if _, err := s.connect().Write(acquire(0, 60, 1, "k")); err != nil {
		t.Fatal(err)
	}
	for !strings.Contains(s.Log.String(), `msg="disk is slow" file=`) {
		systemd.await("WATCHDOG=1")
	}
}
