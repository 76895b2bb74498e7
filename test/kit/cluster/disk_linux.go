package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Disk is a small ext4 image on a loop device. It can be filled, frozen, broken and shut
// down without affecting other file systems. It requires Linux and root (see
// DiskMissing), and is not safe for concurrent use.
type Disk struct {
	image, dir      string
	device          string // the loop device, while mounted
	mounted, frozen bool
}

// What the kernel is asked for (linux/fs.h, ext4.h).
const (
	ioFreeze   = 0xc0045877
	ioThaw     = 0xc0045878
	ioShutDown = 0x8004587d
	// noLogFlush leaves in memory what the file system has not written yet.
	noLogFlush = 2
)

const (
	brokenBytes = 4096    // what is left of a broken disk
	fillStep    = 1 << 30 // the largest step in which a disk is filled
	fillLeast   = 4096    // the smallest: one block
)

// DiskMissing says what this process lacks for a Disk, or "" if it lacks nothing.
func DiskMissing() string {
	if os.Geteuid() != 0 {
		return "root, to mount a file system"
	}
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		return "loop devices"
	}
	for _, program := range []string{"mkfs.ext4", "losetup", "mount", "umount"} {
		if _, err := exec.LookPath(program); err != nil {
			return program
		}
	}
	return ""
}

// NewDisk makes an image of size bytes beside dir, with an empty ext4 in it,
// and mounts it on dir. Neither may exist yet. Close unmounts it and removes both.
func NewDisk(dir string, size int64) (*Disk, error) {
	d := diskAt(dir)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	image, err := os.OpenFile(d.image, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	if err := d.make(image, size); err != nil {
		return nil, errors.Join(fmt.Errorf("make a disk for %s: %w", dir, err), d.Close())
	}
	return d, nil
}

func diskAt(dir string) *Disk { return &Disk{image: dir + ".ext4", dir: dir} }

func (d *Disk) make(f *os.File, size int64) error {
	if err := errors.Join(f.Truncate(size), f.Close()); err != nil {
		return err
	}
	if _, err := Run("mkfs.ext4", "-q", "-F", "-m", "0", d.image); err != nil {
		return err
	}
	if err := d.mount(); err != nil {
		return err
	}
	return os.MkdirAll(d.Store(), 0o700)
}

// Store is a directory on the disk.
func (d *Disk) Store() string { return filepath.Join(d.dir, "store") }

// mount takes a new loop device each time. `mount -o loop` would take the last one
// again, and with it the file system as it broke, as long as any process with mounts
// of its own, such as a container, has it among them.
func (d *Disk) mount() error {
	device, err := Run("losetup", "--find", "--show", d.image)
	if err != nil {
		return err
	}
	_, err = Run("mount", device, d.dir)
	d.device, d.mounted = device, err == nil
	_, detach := Run("losetup", "--detach", device) // once it is mounted nowhere
	return errors.Join(err, detach)
}

// Fill leaves no room on it: writes that need some get ENOSPC until Free.
func (d *Disk) Fill() error {
	f, err := os.Create(d.fillerFile())
	if err != nil {
		return err
	}
	defer f.Close()
	var size int64
	for step := int64(fillStep); step >= fillLeast; {
		switch err := unix.Fallocate(int(f.Fd()), 0, size, step); {
		case err == nil:
			size += step
		case errors.Is(err, unix.ENOSPC):
			step /= 2
		default:
			return fmt.Errorf("fill %s: %w", d.dir, err)
		}
	}
	return nil
}

// Free gives back the room that Fill took, unless a loss of power has.
func (d *Disk) Free() error { return os.RemoveAll(d.fillerFile()) }

func (d *Disk) fillerFile() string { return filepath.Join(d.dir, "filler") }

// Freeze lets all writes and syncs wait until Thaw. A process in one of them
// can't even be killed.
func (d *Disk) Freeze() error {
	err := d.control(ioFreeze, 0)
	d.frozen = d.frozen || err == nil // it fails if it is frozen already
	return err
}

// Frozen reports whether it has been frozen and not thawed.
func (d *Disk) Frozen() bool { return d.frozen }

// Thaw lets what Freeze holds up go on.
func (d *Disk) Thaw() error {
	if !d.frozen {
		return nil
	}
	d.frozen = false
	return d.control(ioThaw, 0)
}

// ShutDown makes the disk what it is when the power goes: nothing is written
// any more, and all writes and syncs fail with EIO until Remount.
func (d *Disk) ShutDown() error { return d.control(ioShutDown, noLogFlush) }

// Remount brings back what is on the disk. Nobody may have a file open on it.
func (d *Disk) Remount() error {
	if err := d.unmount(); err != nil {
		return err
	}
	return d.mount()
}

func (d *Disk) unmount() error {
	if !d.mounted {
		return nil
	}
	if err := d.Thaw(); err != nil {
		return err
	}
	_, err := Run("umount", d.dir)
	d.mounted = err != nil
	return err
}

// Close unmounts the disk and removes it. Nobody may have a file open on it.
func (d *Disk) Close() error {
	if err := d.unmount(); err != nil {
		return err
	}
	// Whatever is in the directory now was never on the disk, and stays.
	if err := unix.Rmdir(d.dir); err != nil && !os.IsNotExist(err) {
		return fmt.Errorf("remove %s: %w", d.dir, err)
	}
	if err := os.Remove(d.image); !os.IsNotExist(err) {
		return err
	}
	return nil
}

// Break lets everything that reaches the device fail with EIO: a write is still
// taken into memory, and the sync after it fails. Only the process that has it
// mounted knows; what was on the disk stays there. Remount ends it.
func (d *Disk) Break() error {
	f, err := os.OpenFile(d.device, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := unix.IoctlLoopGetStatus64(int(f.Fd()))
	if err != nil {
		return fmt.Errorf("%s: %w", d.device, err)
	}
	info.Sizelimit = brokenBytes
	if err := unix.IoctlLoopSetStatus64(int(f.Fd()), info); err != nil {
		return fmt.Errorf("%s: %w", d.device, err)
	}
	return nil
}

func (d *Disk) control(request uint, arg int) error {
	f, err := os.Open(d.dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.IoctlSetPointerInt(int(f.Fd()), request, arg); err != nil {
		return fmt.Errorf("ioctl %#x on %s: %w", request, d.dir, err)
	}
	return nil
}
