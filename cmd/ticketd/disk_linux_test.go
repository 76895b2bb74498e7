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

	"ticketing/test/cluster"
	"ticketing/test/need"
	"ticketing/test/rawclient"
)

// diskBytes holds a member's store, several of the engine's log files, and what
// the load below writes while a test lasts.
const diskBytes = 512 << 20

// busyWorkers ask, for busyAtOnce keys at a time with a pause between, while
// something happens to a disk, and busyKept grants of each are looked at
// afterwards.
const (
	busyWorkers = 8
	busyAtOnce  = 32
	busyPause   = 50 * time.Millisecond // or a quick machine fills the disk
	busyKept    = 40
)

// diskTrio is a cluster, each of whose nodes has a disk of its own, if this
// process may make one.
type diskTrio struct {
	*trio
	disks []*cluster.Disk // by number less one; nil: it may not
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
	t.Cleanup(func() { // before the nodes are killed: who waits for a disk can't be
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

// busy has long keys acquired from whoever leads, until the test ends or stop is
// called, which returns those that were granted. Some are when it returns.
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

// acquireAll goes from node to node when it is not served.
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

// failWrites lets the next write fail that would make a file of a node longer.
func (c *diskTrio) failWrites(n int) {
	c.t.Helper()
	c.must(unix.Prlimit(c.PID(n), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: 0, Max: 0}, nil))
}

// goesOn waits until another node than n leads, and grants.
func (c *diskTrio) goesOn(n int) {
	c.t.Helper()
	c.wait(fmt.Sprintf("another node than %d leads", n), func() bool { return c.leader() != n })
}

// comesBack waits until n, which runs again, is of use, and has the cluster do
// with it and one other: what was granted is held.
func (c *diskTrio) comesBack(n int, granted []string) {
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

// A write or sync that fails ends the leader with advice, at once and for good;
// the others go on, and with what its disk has it is a member again. So it goes
// with a full disk, with one that reports errors, and when the power goes.
func TestTheLeadersDiskFails(t *testing.T) {
	for _, tc := range []struct {
		name       string
		harm, mend func(*cluster.Disk) error
		smaller    func(c *diskTrio, n int)
		advice     string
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
			c.goesOn(n)
			granted := stop()
			if c.disks != nil {
				c.says(n, "level=ERROR", tc.advice)
				if err := c.Start(n); err == nil || !strings.Contains(err.Error(), tc.advice) {
					t.Errorf("started again on the same disk: %v", err)
				}
				c.must(tc.mend(c.disks[n-1]))
			}
			c.must(c.Start(n))
			c.comesBack(n, granted)
		})
	}
}

// A disk that stalls costs the leader its lead within two election time-outs,
// and the others go on; when it goes on, its node follows.
func TestTheLeadersDiskStalls(t *testing.T) {
	t.Parallel()
	c := servingDiskTrio(t, "--election-timeout", patientElection.String())
	stop := c.busy()
	n := c.leader()
	if c.disks == nil {
		c.must(c.Pause(n))
	} else {
		c.must(c.disks[n-1].Freeze()) // which first waits for what is on its way
		began := time.Now()
		c.wait("it loses the lead", func() bool {
			s, err := c.Status(t.Context(), n)
			return err == nil && s.Role != "leader"
		})
		if took := time.Since(began); took > need.Size(patience, 2*patientElection) { // the real bound needs an idle machine
			t.Errorf("it led for %v, the election time-out being %v", took, patientElection)
		}
	}
	c.goesOn(n)
	c.grant("meanwhile")
	granted := stop()
	if c.disks == nil {
		c.must(c.Resume(n))
	} else {
		c.must(c.disks[n-1].Thaw())
	}
	c.comesBack(n, granted)
}
