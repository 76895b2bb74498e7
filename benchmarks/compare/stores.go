package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"ticketing/test/kit/cluster"
)

// fastDiskBytes is the size of a modelled disk. Only what is written to it takes memory.
const fastDiskBytes = 4 << 30

// mkfsOptions leave ext4 no initialisation to do in the background of a measurement.
var mkfsOptions = map[string][]string{"ext4": {"-E", "lazy_itable_init=0,lazy_journal_init=0"}}

// stores are the data directories of a server's nodes.
type stores struct {
	// fileSystem, if it is set, gives each node a modelled fast disk: that file system on a loop device over memory.
	// Plain files in memory would not do, because they spare a growing log the file system's journal.
	fileSystem string
	dirs       []string
	undo       []func() error
}

// create needs a call of remove, also after an error. Without a fileSystem, the directories are below parent.
func (s *stores) create(parent string, nodes int) error {
	if s.fileSystem != "" {
		if missing := cluster.DiskMissing(); missing != "" {
			return fmt.Errorf("the model of a fast disk needs %s", missing)
		}
		parent = "/dev/shm"
	}
	parent, err := filepath.Abs(parent) // Redis changes its directory
	if err != nil {
		return err
	}
	for range nodes {
		home, err := os.MkdirTemp(parent, "ticketing-bench-")
		if err != nil {
			return err
		}
		s.undo = append(s.undo, func() error { return os.RemoveAll(home) })
		if s.fileSystem != "" {
			if err := s.mountFastDisk(home); err != nil {
				return err
			}
		}
		dir := filepath.Join(home, "store")
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
		s.dirs = append(s.dirs, dir)
	}
	return nil
}

// mountFastDisk keeps the image in dir, where the mount then hides it.
func (s *stores) mountFastDisk(dir string) error {
	image := filepath.Join(dir, "image")
	if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, fastDiskBytes)); err != nil {
		return err
	}
	if _, err := output("mkfs."+s.fileSystem, slices.Concat(mkfsOptions[s.fileSystem], []string{"-q", image})...); err != nil {
		return err
	}
	device, err := output("losetup", "--find", "--show", image)
	if err != nil {
		return err
	}
	s.undoWith("losetup", "--detach", device)

	// Like a disk with power-loss protection, it then needs no flush. The setting would outlast our use of the device.
	cache := filepath.Join("/sys/block", filepath.Base(device), "queue/write_cache")
	if err := os.WriteFile(cache, []byte("write through"), 0); err != nil {
		return err
	}
	s.undo = append(s.undo, func() error { return os.WriteFile(cache, []byte("write back"), 0) })

	if _, err := output("mount", device, dir); err != nil {
		return err
	}
	s.undoWith("umount", "--lazy", dir) // a child of Redis may still be rewriting its log
	return nil
}

func (s *stores) undoWith(program string, args ...string) {
	s.undo = append(s.undo, func() error {
		_, err := output(program, args...)
		return err
	})
}

func (s *stores) remove() (err error) {
	for _, undo := range slices.Backward(s.undo) {
		err = errors.Join(err, undo())
	}
	s.dirs, s.undo = nil, nil
	return err
}
