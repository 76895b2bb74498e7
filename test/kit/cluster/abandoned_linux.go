package cluster

import (
	"context"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// RemoveAbandonedDisk removes what NewDisk(dir, size) made in a process that has died.
// It unmounts nothing but that disk's image, and retries until ctx ends while it is busy.
func RemoveAbandonedDisk(ctx context.Context, dir string, size int64) error {
	d := diskAt(dir)
	switch info, err := os.Lstat(d.image); {
	case os.IsNotExist(err):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular() || info.Size() != size && info.Size() != 0:
		return fmt.Errorf("%s is not the image that the run made", d.image)
	}
	devices, err := Run("losetup", "--noheadings", "--output", "NAME", "--associated", d.image)
	if err != nil {
		return err
	}
	for device := range strings.FieldsSeq(devices) {
		d.mounted = d.mounted || mountedOn(device, dir)
		// This takes effect at the unmount, after which the device may be somebody else's.
		if _, err := Run("losetup", "--detach", device); err != nil {
			return err
		}
	}
	if d.mounted {
		_ = d.control(ioThaw, 0) // fails unless it is frozen
	}
	// A server that was stuck in a write dies only now. Close reports a lasting failure.
	_ = Poll(ctx, func() bool { return d.unmount() == nil })
	return d.Close()
}

func mountedOn(device, dir string) bool {
	var dev, root unix.Stat_t
	return unix.Stat(device, &dev) == nil && unix.Lstat(dir, &root) == nil && root.Dev == dev.Rdev
}
