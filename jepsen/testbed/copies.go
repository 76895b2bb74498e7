package testbed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"ticketing/test/kit/cluster"
)

// SnapshotDir is where Snapshot puts the store of node n.
func (g *Cluster) SnapshotDir(n int) string { return filepath.Join(g.dir, fmt.Sprint("snapshot", n)) }

// Snapshot copies the store of node n as a snapshot of its disk would: all files at one
// moment, while the process lives on. A node that runs is paused meanwhile. StartCopy or Revert
// uses the snapshot up, and the next Snapshot of the node replaces it.
func (g *Cluster) Snapshot(n int) error {
	if err := os.RemoveAll(g.SnapshotDir(n)); err != nil {
		return err
	}
	copyStore := func() error { return os.CopyFS(g.SnapshotDir(n), os.DirFS(g.Dir(n))) }
	if !g.Running(n) {
		return copyStore()
	}
	err := g.suspend(n)
	if err == nil {
		err = copyStore()
	}
	return errors.Join(err, g.Resume(n))
}

// Revert kills node n and puts its snapshot in the place of its store.
func (g *Cluster) Revert(n int) error {
	if err := g.Kill(n); err != nil && g.Running(n) {
		return err
	}
	if err := os.RemoveAll(g.Dir(n)); err != nil {
		return err
	}
	// The store may be on another disk, so it cannot be renamed.
	if err := os.CopyFS(g.Dir(n), os.DirFS(g.SnapshotDir(n))); err != nil {
		return err
	}
	return os.RemoveAll(g.SnapshotDir(n))
}

// StartCopy starts a second process as node n, on its snapshot. The copy dials the other
// nodes, but listens on ports of its own, where nobody dials it.
func (g *Cluster) StartCopy(n int) error {
	cmd := g.CopyCommand(n, g.SnapshotDir(n))
	cmd.Args = append(cmd.Args, cluster.NothingHeldFlag) // a wait would hide what it grants, and leave marks for its ports
	server, err := cluster.LaunchOn(g.Host(n), cmd, filepath.Join(g.dir, fmt.Sprintf("copy%d.log", n)))
	if err != nil {
		return fmt.Errorf("copy of node %d: %w", n, err)
	}
	g.copies[n-1].Store(server)
	return nil
}

// Copy is the process that StartCopy started for node n, or nil if there is none.
func (g *Cluster) Copy(n int) *cluster.Server { return g.copies[n-1].Load() }

// CopyLog is the output of the copy of node n, or "" if there is none.
func (g *Cluster) CopyLog(n int) string {
	if server := g.Copy(n); server != nil {
		return server.Log.String()
	}
	return ""
}

// RemoveCopy kills the copy of node n, if there is one, and deletes its snapshot.
func (g *Cluster) RemoveCopy(n int) (err error) {
	if server := g.copies[n-1].Swap(nil); server != nil {
		err = server.Kill()
	}
	return errors.Join(err, os.RemoveAll(g.SnapshotDir(n)))
}
