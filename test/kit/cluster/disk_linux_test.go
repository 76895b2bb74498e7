package cluster

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"ticketing/test/kit/need"
)

func newDisk(t *testing.T) *Disk {
	t.Helper()
	d, err := NewDisk(filepath.Join(t.TempDir(), "disk"), 16<<20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d
}

// put writes a file and syncs it.
func put(d *Disk, name, text string) error {
	f, err := os.Create(filepath.Join(d.Store(), name))
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Sync(), f.Close())
}

func TestDisk(t *testing.T) {
	need.Capability(t, DiskMissing())
	for name, test := range map[string]func(*testing.T, *Disk){
		"full": diskFull, "frozen": diskFrozen, "broken": diskBroken, "shut down": diskShutDown,
		"mounted elsewhere too": diskMountedElsewhere,
	} {
		t.Run(name, func(t *testing.T) { test(t, newDisk(t)) })
	}
}

func diskFull(t *testing.T, d *Disk) {
	if err := d.Fill(); err != nil {
		t.Fatal(err)
	}
	if err := put(d, "x", "x"); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a write to a full disk: %v", err)
	}
	if err := errors.Join(d.Free(), put(d, "x", "x"), d.Free()); err != nil {
		t.Error(err)
	}
}

func diskFrozen(t *testing.T, d *Disk) {
	if err := d.Freeze(); err != nil {
		t.Fatal(err)
	}
	if err := d.Freeze(); !errors.Is(err, syscall.EBUSY) {
		t.Errorf("a frozen disk is frozen: %v", err)
	}
	written := make(chan error)
	go func() { written <- put(d, "x", "x") }()
	select {
	case err := <-written:
		t.Errorf("a write to a frozen disk: %v", err)
	case <-time.After(200 * time.Millisecond): // it must not come at all
	}
	if err := errors.Join(d.Thaw(), <-written); err != nil {
		t.Error(err)
	}
}

func diskBroken(t *testing.T, d *Disk) {
	if err := put(d, "x", "before"); err != nil {
		t.Fatal(err)
	}
	if err := d.Break(); err != nil {
		t.Fatal(err)
	}
	if err := put(d, "y", "y"); !errors.Is(err, syscall.EIO) {
		t.Errorf("a sync of a broken disk: %v", err)
	}
	kept(t, d)
}

func diskShutDown(t *testing.T, d *Disk) {
	if err := put(d, "x", "before"); err != nil {
		t.Fatal(err)
	}
	if err := d.ShutDown(); err != nil {
		t.Fatal(err)
	}
	if err := put(d, "y", "y"); !errors.Is(err, syscall.EIO) {
		t.Errorf("a write after the power has gone: %v", err)
	}
	kept(t, d)
}

// kept fails the test unless what was synced is there after Remount.
func kept(t *testing.T, d *Disk) {
	t.Helper()
	if err := d.Remount(); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(d.Store(), "x")); err != nil || string(b) != "before" {
		t.Errorf("what was synced before is now %q, %v", b, err)
	}
	if err := put(d, "y", "y"); err != nil {
		t.Error(err)
	}
}

// A process with mounts of its own, as each container has, keeps what was mounted
// when it began.
func diskMountedElsewhere(t *testing.T, d *Disk) {
	elsewhere := exec.Command("cat")
	elsewhere.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	end, err := elsewhere.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := elsewhere.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := errors.Join(end.Close(), elsewhere.Wait()); err != nil {
			t.Error(err)
		}
	}()
	for _, harm := range []func() error{d.ShutDown, d.Break} {
		if err := errors.Join(put(d, "x", "before"), harm()); err != nil {
			t.Fatal(err)
		}
		kept(t, d)
	}
}

func TestNewDiskLeavesExistingFilesAlone(t *testing.T) {
	for _, name := range []string{"disk", "disk/mine", "disk.ext4"} {
		dir := t.TempDir()
		mine := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(mine), 0o700), os.WriteFile(mine, []byte("mine"), 0o600)); err != nil {
			t.Fatal(err)
		}
		if d, err := NewDisk(filepath.Join(dir, "disk"), 16<<20); err == nil {
			t.Errorf("made a disk over %s (closing it: %v)", name, d.Close())
		}
		_ = RemoveAbandonedDisk(t.Context(), filepath.Join(dir, "disk"), 16<<20)
		if text, err := os.ReadFile(mine); string(text) != "mine" {
			t.Errorf("%s: %q, %v", name, text, err)
		}
	}
}

func TestAnotherFileSystemIsNotUnmounted(t *testing.T) {
	need.Capability(t, DiskMissing())
	d := newDisk(t)
	// The image of that name is no longer the one that is mounted.
	if err := errors.Join(os.Rename(d.image, d.image+".other"), os.WriteFile(d.image, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := RemoveAbandonedDisk(t.Context(), d.dir, 16<<20); err == nil {
		t.Error("no error")
	}
	if err := put(d, "still", "mounted"); err != nil {
		t.Error(err)
	}
}
