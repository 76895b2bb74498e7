//go:build compat

package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// A cluster of a release replaces a machine, grows to five and shrinks to three. A standalone server of a
// release grows to three, and then loses its first machine.
func TestAnUpgradedDeploymentChangesItsMembers(t *testing.T) {
	fromEach(t, newestInCI(beforeRules4), func(t *testing.T, d *deployment, released version) {
		l := startLoad(d)
		if d.cluster == nil {
			growStandalone(l, released)
		} else {
			switchCluster(l)
			changeCluster(l, today.server(t), func(joined *node) { wantReleaseRefusesNewStore(joined, released) })
		}
	})
}

// The same changes must leave the way back open while the switch is held back.
func TestMembersChangeUnderRules4AndRollBack(t *testing.T) {
	forEach(t, newestInCI(withRules4), func(t *testing.T, released version) {
		d := newCluster(t, released)
		d.startNew(released)
		l := startLoad(d)
		staying := today.server(t, "--stay-on-version")
		d.startAll(staying)
		changeCluster(l, staying, func(*node) {})
		wantSwitchPending(d, released)
		d.startAll(released.server(t))
		changeMembers(d, "lead", "2")
		l.check()
	})
}

// A recovery begins a new log, so it is like the founding of a cluster.
func TestARecoveryFromRules4HasTheNewestRulesUnlessItStays(t *testing.T) {
	forEach(t, newestInCI(withRules4), func(t *testing.T, released version) {
		for _, stay := range []bool{false, true} {
			d := newCluster(t, released)
			d.startNew(released)
			before := mustGrant(d)
			d.stopAll(syscall.SIGKILL)
			d.nodes = d.nodes[:1]
			succeed(t, exec.Command(today.program(t, "ticketd"), "recover", "--data-dir", d.nodes[0].dir, "--grant-after", "1s", "--ignore-longest-lease"))
			d.startAll(today.server(t, fmt.Sprint("--stay-on-version=", stay)))
			if stay {
				wantSwitchPending(d, released)
				d.startAll(released.server(t))
			} else {
				awaitRules(d, today.Rules)
			}
			lock, err := d.client().Acquire(patiently(t), "after")
			require.NoError(t, err)
			if lock.Token() <= before {
				t.Errorf("token %d after %d", lock.Token(), before)
			}
		}
	})
}

// Each version founds a cluster that the other joins. The release then takes over all stores, also
// those that today's program has created.
func TestVersionsJoinEachOtherAndRollBack(t *testing.T) {
	forEach(t, releases(rules4), func(t *testing.T, released version) {
		joinerOf := map[version]version{today: released}
		// To keep CI short, today's program joins only the cluster of the newest release there.
		if slices.Contains(newestInCI(releases(rules4)), released) {
			joinerOf[released] = today
		}
		for founder, joiner := range joinerOf {
			t.Run(fmt.Sprint("founded by ", founder), func(t *testing.T) {
				t.Parallel()
				d := newJoinedCluster(t, founder, joiner, today)
				l := startLoad(d)
				for _, leader := range []string{"2", "1"} {
					changeMembers(d, "lead", leader)
					l.check()
				}
				for _, v := range []version{released, today} {
					require.Eventually(t, "ticket status of "+v.Name+" to find no fault", func() bool {
						return bytes.Contains(run(t, v.ticket(t, d.leader().Server, "status")).stdout, []byte("OK: "))
					})
				}
				d.stopAll(syscall.SIGKILL)
				d.startAll(released.server(t))
				l.check()
				if need.Size(false, true) {
					roll(l, today, []int{0, 1, 2})
					d.snapshot(l.c)
					roll(l, released, []int{2, 1, 0})
				}
			})
		}
	})
}

// switchCluster upgrades a cluster whose members cannot change before that.
func switchCluster(l *load) {
	d, t := l.deployment, l.t
	c := d.cluster
	secret := d.nodes[0].flag("--cluster-secret-file")
	wantJoinRefused := func() {
		t.Helper()
		if r := run(t, today.join(t, c.Machine(1).Peer, newMachine(t, c), secret)); r.end != "exit status 1" || !bytes.Contains(r.stderr, []byte("ticket upgrade")) {
			t.Fatalf("a join before the switch: %s: %s", r.end, r.stderr)
		}
	}
	wantJoinRefused()
	d.startAll(today.server(t, "--stay-on-version"))
	wantJoinRefused()
	upgrade(d)
	awaitRules(d, today.Rules)
	l.check()
}

// changeCluster replaces a machine, grows to five and shrinks to three. The new members run serve.
// beforeStart gets the replacement once it has its store.
func changeCluster(l *load, serve cluster.Command, beforeStart func(joined *node)) {
	d, t := l.deployment, l.t
	c := d.cluster
	first := d.nodes[0]
	secret := first.flag("--cluster-secret-file")

	// The load's clients know only the first three addresses, so one of those machines must lead.
	lost := d.nodes[2]
	lost.stop(syscall.SIGKILL)
	require.NoError(t, os.RemoveAll(lost.dir))
	succeed(t, today.join(t, c.Machine(1).Peer, c.Machine(3), secret, "--replaces", "3"))
	beforeStart(lost)
	lost.start(serve)
	awaitVoters(d, 3)
	l.check()

	for range 2 {
		m := newMachine(t, c)
		succeed(t, today.join(t, c.Machine(1).Peer, m, secret))
		d.addNode(m.Dir, first.flags...)
		d.nodes[len(d.nodes)-1].start(serve)
	}
	awaitVoters(d, 5)
	changeMembers(d, "lead", "3")
	l.check()

	changeMembers(d, "remove", "1", "4")
	d.nodes = d.except(first, d.nodes[3])
	awaitVoters(d, 3)
	changeMembers(d, "lead", "2")
	l.check()
}

func growStandalone(l *load, released version) {
	d, t := l.deployment, l.t
	first, secret := d.nodes[0], secretFile(t)
	address := strings.Join([]string{first.Addr, freeAddrs(t, 1)[0], "http=" + first.HTTP, "wire3=" + first.Wire3}, ",")
	convert := func() *exec.Cmd {
		return exec.Command(today.program(t, "ticketd"), "init", "--convert", "--data-dir", first.dir, "--cluster", cluster.Name, "--address", address)
	}
	first.stop(syscall.SIGTERM)
	if r := run(t, convert()); r.end != "exit status 1" || !bytes.Contains(r.stderr, []byte("ticket upgrade")) {
		t.Fatalf("a conversion before the switch: %s: %s", r.end, r.stderr)
	}
	d.startAll(released.server(t))
	l.check()

	d.startAll(today.server(t))
	upgrade(d)
	first.stop(syscall.SIGTERM)
	succeed(t, convert())
	wantReleaseRefusesNewStore(first, released)
	first.flags = []string{"--cluster", cluster.Name, "--cluster-secret-file", secret}
	first.start(today.server(t))
	d.settle()

	machines, err := cluster.New(cluster.Options{Dir: t.TempDir(), Wire3: true})
	require.NoError(t, err)
	for range 2 {
		m := newMachine(t, machines)
		succeed(t, today.join(t, strings.Split(address, ",")[1], m, secret))
		d.addNode(m.Dir, first.flags...)
		d.nodes[len(d.nodes)-1].start(today.server(t))
	}
	awaitVoters(d, 3)
	l.c = d.client() // clients of wire 3 need the cluster's addresses and fingerprint
	changeMembers(d, "lead", "1")
	l.check()

	first.stop(syscall.SIGKILL)
	d.settle()
	if lock, held := listed(d, l.held.Key()); !held || lock.Token != l.held.Token() {
		t.Errorf("without the first machine, the lock from the release is %+v", lock)
	}
	l.holdAnotherSet()
}

func newMachine(t *testing.T, c *cluster.Cluster) *cluster.Machine {
	t.Helper()
	m, err := c.NewMachine(cluster.Site{})
	require.NoError(t, err)
	return m
}

func (v version) join(t *testing.T, via string, m *cluster.Machine, secret string, args ...string) *exec.Cmd {
	join := []string{"join", via, "--data-dir", m.Dir, "--address", m.Flag(), "--cluster-secret-file", secret}
	return exec.Command(v.program(t, "ticketd"), append(join, args...)...)
}

func succeed(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if r := run(t, cmd); r.end != succeeded {
		t.Fatalf("%v: %s: %s", cmd, r.end, r.stderr)
	}
}

func changeMembers(d *deployment, args ...string) {
	d.t.Helper()
	awaitNoMemberStopping(d)
	succeed(d.t, today.ticket(d.t, d.leader().Server, append([]string{"member"}, args...)...))
}

// awaitNoMemberStopping must come between a restart and a change of the members. A restarted member can be
// ready before its first report has reached the others. Until then, releases up to 1.6.0 believe the last report
// of its old process, which was stopping, and refuse a change that counts on that member.
func awaitNoMemberStopping(d *deployment) {
	d.t.Helper()
	for _, n := range d.running() {
		if n.command.Program == today.program(d.t, "ticketd") {
			continue
		}
		require.Eventually(d.t, fmt.Sprintf("node %d to show no member as stopping", n.number), func() bool {
			return !bytes.Contains(request(d.t, n.HTTP, "GET /status").body, []byte(`"stopping"`))
		})
	}
}

func awaitVoters(d *deployment, voters int) {
	d.t.Helper()
	require.Eventually(d.t, strconv.Itoa(voters)+" voters", func() bool {
		var list struct {
			Members []struct{ Voter bool }
			Change  any
		}
		if json.Unmarshal(request(d.t, d.leader().HTTP, "GET /members").body, &list) != nil {
			return false
		}
		return list.Change == nil && len(list.Members) == voters && !slices.Contains(list.Members, struct{ Voter bool }{false})
	})
}

// wantReleaseRefusesNewStore is followed by a start of today's program, which shows that no harm was done.
func wantReleaseRefusesNewStore(n *node, released version) {
	n.t.Helper()
	if r := run(n.t, n.serve(released.server(n.t))); r.end != "exit status 1" || !bytes.Contains(r.stderr, []byte("written by a newer version")) {
		n.t.Fatalf("the released program on the store of node %d: %s: %s", n.number, r.end, r.stderr)
	}
}
