//go:build compat

package compat

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/test/kit/require"
)

// fixtureAddr is an address in the recorded stores. Members can't be given others later,
// so these are on a loopback address and ports that nothing else uses.
func fixtureAddr(number, kind int) string { return fmt.Sprint("127.82.25.8:", 18200+10*number+kind) }

// fixtureAddress is a member's --address.
func fixtureAddress(n int) string {
	return fmt.Sprintf("%s,%s,http=%s,wire3=%s", fixtureAddr(n, 0), fixtureAddr(n, 1), fixtureAddr(n, 2), fixtureAddr(n, 3))
}

func fixtureMemberFlags() (flags []string) {
	for n := 1; n <= 3; n++ {
		flags = append(flags, fmt.Sprintf("--member=%d=%s", n, fixtureAddress(n)))
	}
	return flags
}

// reserveFixtureAddrs makes concurrent test runs take turns.
func reserveFixtureAddrs(t *testing.T) {
	require.Eventually(t, fixtureAddr(0, 0)+" to be free", func() bool {
		ln, err := net.Listen("tcp", fixtureAddr(0, 0))
		if err == nil {
			t.Cleanup(func() { _ = ln.Close() })
		}
		return err == nil
	})
}

// recordedStores are a standalone store and the stores of three members, which a release wrote.
type recordedStores struct {
	release version
	name    string // of the archives, before "-standalone.zip" and "-members.zip"
	// fill makes locks whose keys begin with part.
	fill func(d *deployment, c *client.Client, part string)
	// observe notes what the servers that were started on the stores know.
	observe func(d *deployment, f *facts)
}

var rules2Stores = recordedStores{release100, "store", fillRules2Table, observeRules2Table}

// storeParts are where a store has its locks. Each part has every kind.
var storeParts = []string{"snapshot", "log"}

func (s recordedStores) observeStandalone(t *testing.T, v version, f *facts) {
	dir := t.TempDir()
	s.observeIn(newStandalone(t, dir), v, f, dir, "-standalone.zip")
}

func (s recordedStores) observeMembers(t *testing.T, v version, f *facts) {
	program := v.program(t, "ticketd")
	reserveFixtureAddrs(t)
	d, root := &deployment{t: t}, t.TempDir()
	for _, number := range []string{"1", "2", "3"} {
		d.addNode(filepath.Join(root, number), "--cluster", "fixture")
		if *record {
			args := []string{"init", "--data-dir", number, "--cluster", "fixture", "--node", number}
			output(t, root, exec.Command(program, append(args, fixtureMemberFlags()...)...))
		}
	}
	s.observeIn(d, v, f, root, "-members.zip")
}

// observeIn starts servers on the recorded stores. Leases don't run while no server
// does, so the locks are still held however old the archive is.
func (s recordedStores) observeIn(d *deployment, v version, f *facts, root, suffix string) {
	t, archive := d.t, s.release.testdata(s.name+suffix)
	if *record {
		s.write(d)
		moveToArchive(t, root, archive)
	}
	stores, err := zip.OpenReader(archive)
	require.NoError(t, err)
	defer stores.Close()
	require.NoError(t, os.CopyFS(root, stores))
	d.startAll(v.server(t))
	s.observe(d, f)
}

func observeRules2Table(d *deployment, f *facts) {
	t := d.t
	tokens := map[string]uint64{}
	for _, n := range d.nodes {
		f.add(fmt.Sprintf("node %d: fingerprint", n.number), n.status().Fingerprint)
		locks := locksOf(n)
		f.add(fmt.Sprintf("node %d: keys", n.number), len(locks))
		for _, l := range locks {
			tokens[l.Key] = l.Token
			f.add(fmt.Sprintf("node %d: %s", n.number, l.Key),
				fmt.Sprintf("token %d, owner %s, keys %d, hours left %.0f", l.Token, l.Owner, l.Keys, math.Round(l.Remaining/3600)))
		}
	}
	c := d.client()
	if lock, err := c.TryAcquire(t.Context(), "new"); err == nil {
		f.add("next token", lock.Token())
	}
	for _, part := range storeParts {
		f.add("release "+part+"/held", c.Release(t.Context(), part+"/held", tokens[part+"/held"]) == nil)
		set := []string{part + "/set-a", part + "/set-b"}
		f.add("release "+part+"/set", c.ReleaseSet(t.Context(), set, tokens[set[0]]) == nil)
	}
}

type listedLock struct {
	Key, Owner string
	Token      uint64  `json:",string"`
	Remaining  float64 `json:"remaining_s"`
	Keys       int

	// Since rules 3.
	Holders, Limit int
	Place          json.RawMessage
	Note, Address  string

	Done bool // since rules 4

	HasHolderID bool `json:"has_holder_id"` // since rules 5
}

func locksOf(n *node) (locks []listedLock) {
	require.NoError(n.t, json.Unmarshal(get(n.t, n.HTTP, "/locks?limit=10000"), &locks))
	return locks
}

// write leaves stores as after a crash, with every kind of lock and waiter both in
// a snapshot and in the log after it.
func (s recordedStores) write(d *deployment) {
	d.startAll(s.release.server(d.t, "--token-floor", tokenFloor))
	c := d.client()
	s.fill(d, c, storeParts[0])
	d.snapshot(c)
	// Another start lets the engine delete its files with the padding.
	d.startAll(s.release.server(d.t))
	s.fill(d, c, storeParts[1])
	d.settle()
	d.stopAll(syscall.SIGKILL)
	c.Close()
}

func fillRules2Table(d *deployment, c *client.Client, part string) {
	t, leader := d.t, d.leader()
	acquire := func(key string, lease time.Duration) *client.Lock {
		lock, err := c.Acquire(patiently(t), part+key, client.WithLease(lease))
		require.NoError(t, err)
		return lock
	}
	acquire("/held", 10*time.Hour)
	acquire("/clé", 2*time.Hour)
	acquire("/after-expiry", time.Second)
	acquire("/after-expiry", time.Hour)
	_, err := c.TryAcquireSet(t.Context(), []string{part + "/set-a", part + "/set-b"}, client.WithLease(longestSetLease))
	require.NoError(t, err)
	c2 := connect2(t, leader.Addr, "")
	c2.exchange(renew2(acquire("/renewed", time.Hour).Token(), 5*3600, part+"/renewed"), 1)
	acquire("/forced", time.Hour)
	output(t, "", release100.ticket(t, leader.Server, "force-release", part+"/forced"))
	require.NoError(t, acquire("/released", time.Hour).Release(t.Context()))

	c2.send(acquire2(3600, 3600, 1, part+"/held"))
	connect3(t, leader.Server, "").send(acquireSet3(1, 255, 250, part+"/held", part+"/reserved"))
	require.Eventually(t, "two waiters", func() bool { return leader.status().Waiters >= 2 })
}

func moveToArchive(t *testing.T, dir, archive string) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	require.NoError(t, w.AddFS(os.DirFS(dir)))
	require.NoError(t, w.Close())
	require.NoError(t, os.WriteFile(archive, b.Bytes(), 0o644))
	require.NoError(t, os.RemoveAll(dir))
}
