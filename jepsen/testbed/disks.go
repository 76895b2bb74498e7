package testbed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/test/kit/cluster"
)

const (
	diskBytes      = 512 << 20       // sparse
	exitGrace      = 2 * time.Second // how long a node may take to exit after a disk fault
	remountTimeout = 30 * time.Second
)

// makeDisks returns where the stores go, nil if they have no disks of their own.
func (g *Cluster) makeDisks(opt Options) (dirs []string, err error) {
	if !opt.Disks {
		return nil, nil
	}
	for n := range opt.Nodes {
		d, err := cluster.NewDisk(diskDir(opt.Dir, n+1), diskBytes)
		if err != nil {
			return nil, err
		}
		g.disks = append(g.disks, d)
		dirs = append(dirs, d.Store())
	}
	return dirs, nil
}

var errNoDisk = errors.New("the nodes have no disks of their own")

func (g *Cluster) onDisk(n int, do func(*cluster.Disk) error) error {
	if g.disks == nil {
		return errNoDisk
	}
	return do(g.disks[n-1])
}

// PowerLoss cuts the power of node n and its disk, which loses unsynced data. The disk
// comes back at once, the process with Start. A frozen disk loses exactly what was
// written since it froze.
func (g *Cluster) PowerLoss(n int) error {
	return g.onDisk(n, func(d *cluster.Disk) error {
		// The disk first: nothing that the process has written may reach it any more.
		if err := errors.Join(d.ShutDown(), d.Thaw()); err != nil {
			return err
		}
		if err := g.Cluster.Kill(n); err != nil && g.Running(n) {
			return err // else it has ended over its disk, or did not run
		}
		return remount(d)
	})
}

// remount retries: a child that this process is starting holds copies of its
// descriptors for a moment, which can keep the disk busy.
func remount(d *cluster.Disk) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), remountTimeout)
	defer cancel()
	_ = cluster.Poll(ctx, func() bool {
		err = d.Remount()
		return err == nil
	})
	return err
}

// thawed fails if the disk of node n is frozen.
func (g *Cluster) thawed(n int) error {
	if n <= len(g.disks) && g.disks[n-1].Frozen() {
		return fmt.Errorf("the disk of node %d is frozen: thaw it first", n)
	}
	return nil
}

// FillDisk leaves no room on the disk of node n, until FreeDisk. The node runs out
// of space within a few writes.
func (g *Cluster) FillDisk(n int) error {
	if err := g.thawed(n); err != nil {
		return err
	}
	return g.onDisk(n, func(d *cluster.Disk) error { return errors.Join(g.trimLogs(n), d.Fill()) })
}

// FreeDisk frees the space again. It returns once the process has either exited for lack
// of space or survived.
func (g *Cluster) FreeDisk(n int) error {
	if err := g.thawed(n); err != nil {
		return err
	}
	err := g.onDisk(n, (*cluster.Disk).Free)
	g.awaitExit(n)
	return err
}

// FreezeDisk lets all writes of node n wait until ThawDisk. Its process can't be
// killed meanwhile, and Start, Kill, Wipe and FillDisk fail.
func (g *Cluster) FreezeDisk(n int) error { return g.onDisk(n, (*cluster.Disk).Freeze) }

// ThawDisk lets the writes go on, and returns when the process has ended over
// them, or will not.
func (g *Cluster) ThawDisk(n int) error {
	err := g.onDisk(n, (*cluster.Disk).Thaw)
	g.awaitExit(n)
	return err
}

func (g *Cluster) awaitExit(n int) {
	for end := time.Now().Add(exitGrace); g.Running(n) && time.Now().Before(end); {
		time.Sleep(exitGrace / 100)
	}
}
