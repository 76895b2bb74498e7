package testbed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ticketing/test/kit/cluster"
)

const suspendTimeout = time.Minute

// suspend pauses node n, and waits until none of its threads can write any more.
func (g *Cluster) suspend(n int) error {
	if err := g.Pause(n); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), suspendTimeout)
	defer cancel()
	return cluster.Poll(ctx, func() bool { return g.Suspended(n) || !g.Running(n) })
}

// suspendAtLogs pauses node n, and returns how much it has written to each open
// write-ahead log. The files are longer, because they are preallocated and recycled.
func (g *Cluster) suspendAtLogs(n int) (map[string]int64, error) {
	err := g.suspend(n)
	written := map[string]int64{}
	for name, fd := range openFiles(g.PID(n)) {
		// The process may have inherited files that are none of ours.
		inStore := filepath.Join(g.Dir(n), filepath.Base(name))
		if err == nil && filepath.Ext(name) == ".log" && sameFile(name, inStore) {
			written[inStore], err = g.offset(n, fd)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("find the log of node %d: %w", n, err)
	}
	return written, nil
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// trimLogs takes away the space that node n has reserved for its log, with which it
// would outlast a full disk by minutes.
func (g *Cluster) trimLogs(n int) error {
	logs, err := g.suspendAtLogs(n)
	for name, written := range logs {
		err = errors.Join(err, change(name, func(f *os.File) error { return f.Truncate(written) }))
	}
	return errors.Join(err, g.Resume(n))
}

// FlipByte kills node n, inverts a byte in a table or log of its store, and says
// which. It spares the newer half of the log: a corrupt last record cannot be told
// from a torn write. If the store is still empty, it returns "".
func (g *Cluster) FlipByte(n int, seed uint64) (where string, err error) {
	logs, err := g.suspendAtLogs(n)
	if err := errors.Join(err, g.Kill(n)); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(g.Dir(n))
	sizes := map[string]int64{}
	for _, entry := range entries {
		size := logs[filepath.Join(g.Dir(n), entry.Name())] / 2
		if info, err := entry.Info(); err == nil && filepath.Ext(entry.Name()) == ".sst" {
			size = info.Size()
		}
		if size > 0 {
			sizes[entry.Name()] = size
		}
	}
	if len(sizes) == 0 {
		return "", err
	}
	r := rand.New(rand.NewPCG(seed, 0))
	name := slices.Sorted(maps.Keys(sizes))[r.IntN(len(sizes))]
	at := r.Int64N(sizes[name])
	return fmt.Sprintf("byte %d of %s", at, name), change(filepath.Join(g.Dir(n), name), func(f *os.File) error {
		var b [1]byte
		if _, err := f.ReadAt(b[:], at); err != nil {
			return err
		}
		_, err := f.WriteAt([]byte{^b[0]}, at)
		return err
	})
}

// change modifies a file durably.
func change(name string, do func(*os.File) error) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(do(f), f.Sync(), f.Close())
}

// Wipe replaces the store of node n with an empty one, and waits until the node votes
// again: only then may another store be lost. All other nodes must run.
func (g *Cluster) Wipe(ctx context.Context, n int) error {
	if err := g.Kill(n); err != nil && g.Running(n) {
		return err
	}
	if err := g.StartWithNewStore(ctx, n); err != nil {
		return err
	}
	err := cluster.Poll(ctx, func() bool {
		s, err := g.Status(ctx, n)
		return err == nil && s.Role != "learner"
	})
	if err != nil {
		return fmt.Errorf("node %d has not caught up with its new store: %w", n, err)
	}
	return nil
}

// Refound replaces the store of node n, which must not run, with that of a new cluster's founder.
func (g *Cluster) Refound(n int) error {
	if err := os.RemoveAll(g.Dir(n)); err != nil {
		return err
	}
	return g.Init(n, false)
}
