package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
)

// diskBytes fits a store, several write-ahead logs, and the load of one test.
const diskBytes = 512 << 20

// During a disk fault, busyWorkers each acquire busyAtOnce keys at a time. busyKept grants of
// each are verified afterwards.
const (
	busyWorkers = 8
	busyAtOnce  = 32
	busyPause   = 50 * time.Millisecond // or a quick machine fills the disk
	busyKept    = 40
)

// diskTrio is a cluster with one disk for each node, which needs privileges.
type diskTrio struct {
	*trio
	disks []*cluster.Disk // by node number - 1; nil without the privileges
	given atomic.Int64    // grants under busy
}

func servingDiskTrio(t *testing.T, args ...string) *diskTrio {
	t.Helper()
	c := &diskTrio{}
	var dirs []string
	if lack := cluster.DiskMissing(); lack != "" {
		t.Logf("a smaller check, with the process in the disk's place: this process lacks %s", lack)
	} else {
		for n := 1; n <= 3; n++ {
			d, err := cluster.NewDisk(filepath.Join(t.TempDir(), "disk"), diskBytes)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := d.Close(); err != nil {
					t.Error(err)
				}
			})
			c.disks, dirs = append(c.disks, d), append(dirs, d.Store())
		}
	}
	c.trio = newTrioIn(t, dirs, args...)
	t.Cleanup(func() { // before the nodes are killed: a process that waits for a disk cannot be
		for _, d := range c.disks {
			if err := d.Thaw(); err != nil {
				t.Error(err)
			}
		}
	})
	c.must(c.StartAll())
	c.whole()
	return c
}

// busy acquires long keys in the background, and returns after the first grants. stop returns
// the granted keys.
func (c *diskTrio) busy() (stop func() []string) {
	ctx, cancel := context.WithCancel(context.Background())
	granted := make([][]string, busyWorkers)
	var all sync.WaitGroup
	for w := range busyWorkers {
		all.Go(func() { granted[w] = c.acquireAll(ctx, w) })
	}
	end := sync.OnceFunc(func() { cancel(); all.Wait() })
	c.t.Cleanup(end)
	c.wait("keys are granted", func() bool { return c.given.Load() >= busyWorkers*busyAtOnce })
	return func() (keys []string) {
		end()
		for _, g := range granted {
			keys = append(keys, g[max(0, len(g)-busyKept):]...) // the last are most at risk
		}
		return keys
	}
}

// acquireAll moves to the next node when it is not served.
func (c *diskTrio) acquireAll(ctx context.Context, worker int) (granted []string) {
	for n := 0; ctx.Err() == nil; n++ {
		conn, err := rawclient.Dial(c.Addrs()[n%3], "")
		if err != nil {
			continue
		}
		unblock := context.AfterFunc(ctx, func() { conn.Close() }) // a frozen disk answers nobody
		for served := true; served; time.Sleep(busyPause) {
			var keys []string
			keys, served = acquireMany(conn, fmt.Sprintf("%d-%d-%d", worker, n, len(granted)), busyAtOnce)
			granted = append(granted, keys...)
			c.given.Add(int64(len(keys)))
		}
		unblock()
		conn.Close()
	}
	return granted
}

// failWrites fails a node's next write that extends a file.
func (c *diskTrio) failWrites(n int) {
	c.t.Helper()
	c.must(unix.Prlimit(c.PID(n), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: 0, Max: 0}, nil))
}

// awaitFailover waits until a node other than n grants locks.
func (c *diskTrio) awaitFailover(n int) {
	c.t.Helper()
	c.wait(fmt.Sprintf("another node than %d leads", n), func() bool { return c.leader() != n })
}

// awaitRejoin waits for the restarted node n, then checks that a majority with it holds all
// granted locks.
func (c *diskTrio) awaitRejoin(n int, granted []string) {
	c.t.Helper()
	if len(granted) == 0 {
		c.t.Fatal("the load was none")
	}
	c.whole()
	c.must(c.Kill(n%3 + 1))
	for _, key := range granted {
		c.held(key)
	}
}

// A failed write or sync stops the leader with advice. The others continue, and it rejoins
// from its disk. This covers a full disk, I/O errors and power loss.
func TestTheLeadersDiskFails(t *testing.T) {
	for _, tc := range []struct {
		name         string
		harm, repair func(*cluster.Disk) error
		smaller      func(c *diskTrio, n int)
		advice       string
	}{
		{"full", (*cluster.Disk).Fill, (*cluster.Disk).Free, (*diskTrio).failWrites, "the disk is full: free space, then restart"},
		{"sync fails", (*cluster.Disk).Break, (*cluster.Disk).Remount, (*diskTrio).failWrites, "the disk reports an error"},
		{"power", (*cluster.Disk).ShutDown, (*cluster.Disk).Remount, func(c *diskTrio, n int) { c.must(c.Kill(n)) }, "the disk reports an error"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := servingDiskTrio(t)
			stop := c.busy()
			n := c.leader()
			if c.disks == nil {
				tc.smaller(c, n)
			} else {
				c.must(tc.harm(c.disks[n-1]))
			}
			if conn, err := rawclient.Dial(c.Addrs()[n-1], ""); err == nil { // it may have ended
				fillLog(conn)
				conn.Close()
			}
			c.wait("the process ends", func() bool { return !c.Running(n) })
			c.awaitFailover(n)
			granted := stop()
			if c.disks != nil {
				c.awaitLog(n, "level=ERROR", tc.advice)
				if err := c.Start(n); err == nil || !strings.Contains(err.Error(), tc.advice) {
					t.Errorf("started again on the same disk: %v", err)
				}
				c.must(tc.repair(c.disks[n-1]))
			}
			c.must(c.Start(n))
			c.awaitRejoin(n, granted)
		})
	}
}

// A leader with a stalled disk is replaced, and follows once the disk recovers. How soon it steps
// down is checked on a fake clock, in consensus.TestAMemberWhoseDiskHangsNeitherLeadsNorStands.
func TestTheLeadersDiskStalls(t *testing.T) {
	t.Parallel()
	c := servingDiskTrio(t, "--election-timeout", patientElection.String())
	stop := c.busy()
	n := c.leader()
	if c.disks == nil {
		c.must(c.Pause(n))
	} else {
		c.must(c.disks[n-1].Freeze()) // which first waits for pending writes
		c.wait("it loses the lead", func() bool {
			s, err := c.Status(t.Context(), n)
			return err == nil && s.Role != "leader"
		})
	}
	c.awaitFailover(n)
	c.grant("meanwhile")
	granted := stop()
	if c.disks == nil {
		c.must(c.Resume(n))
	} else {
		c.must(c.disks[n-1].Thaw())
	}
	c.awaitRejoin(n, granted)
}
