package testbed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// A reverted disk has its old files, and not copies of them: they have the same inodes and birth times. So a
// snapshot keeps each file alive with a hard link, since the server may delete it, and writes the old bytes back into it.

// savedFile is a file of a store at the time of a snapshot.
type savedFile struct {
	path, link string
	content    []byte
	modified   time.Time
}

// linksDir is beside the store, because a hard link cannot leave its disk.
func (g *Cluster) linksDir(n int) string { return g.Dir(n) + ".links" }

// SnapshotDisks pauses running nodes, and takes snapshots of their disks, which are thus of one instant.
// The nodes stay paused. RevertDisk uses a snapshot up.
func (g *Cluster) SnapshotDisks(nodes ...int) error {
	for _, step := range []func(n int) error{g.Pause, g.suspend, g.saveDisk} {
		for _, n := range nodes {
			if err := step(n); err != nil {
				return err
			}
		}
	}
	return nil
}

func (g *Cluster) saveDisk(n int) error {
	links := g.linksDir(n)
	g.saved[n-1] = nil
	if err := errors.Join(os.RemoveAll(links), os.Mkdir(links, 0o700)); err != nil {
		return err
	}
	return filepath.WalkDir(g.Dir(n), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		f := savedFile{path: path, link: filepath.Join(links, fmt.Sprint(len(g.saved[n-1]))), modified: info.ModTime()}
		f.content, err = os.ReadFile(path)
		g.saved[n-1] = append(g.saved[n-1], f)
		return errors.Join(err, os.Link(path, f.link))
	})
}

// RevertDisk takes the store of node n, which must not run, back to its snapshot from SnapshotDisks.
func (g *Cluster) RevertDisk(n int) error {
	files := g.saved[n-1]
	if g.saved[n-1] = nil; files == nil {
		return fmt.Errorf("the disk of node %d has no snapshot", n)
	}
	err := filepath.WalkDir(g.Dir(n), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return os.Remove(path)
	})
	for _, f := range files {
		err = errors.Join(err, f.restore())
	}
	return errors.Join(err, os.RemoveAll(g.linksDir(n)))
}

func (f savedFile) restore() error {
	if err := errors.Join(os.MkdirAll(filepath.Dir(f.path), 0o700), os.Link(f.link, f.path)); err != nil {
		return err
	}
	return change(f.path, func(file *os.File) error {
		_, err := file.Write(f.content)
		return errors.Join(err, file.Truncate(int64(len(f.content))), os.Chtimes(f.path, time.Time{}, f.modified))
	})
}
