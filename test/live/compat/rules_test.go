//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// From older rules, a store switches straight to today's.
const (
	rules2 = 2
	rules3 = 3
	rules4 = 4
	rules5 = 5
	rules6 = 6
	// shortDelay replaces the ten minutes before the automatic switch.
	shortDelay = 2 * time.Second
)

func withShortDelay(t *testing.T, args ...string) cluster.Command {
	program := cluster.Build(t, "ticketing/cmd/ticketd", "-ldflags=-w -X main.upgradeDelay="+shortDelay.String())
	return cluster.Command{Program: program, Args: args}
}

// inBothModes runs test on a standalone server and on a cluster, each newly set up with v.
func inBothModes(t *testing.T, v version, test func(*testing.T, *deployment)) {
	t.Parallel()
	runInBothModes(t, v, test)
}

// fromEach is inBothModes for each of the versions.
func fromEach(t *testing.T, versions []version, test func(t *testing.T, d *deployment, released version)) {
	forEach(t, versions, func(t *testing.T, released version) {
		runInBothModes(t, released, func(t *testing.T, d *deployment) { test(t, d, released) })
	})
}

func runInBothModes(t *testing.T, v version, test func(*testing.T, *deployment)) {
	onNewStores(t, v, func(t *testing.T, d *deployment) {
		d.startNew(v)
		test(t, d)
	})
}

// onNewStores runs test on a standalone server and on a cluster with stores from v. It starts neither.
func onNewStores(t *testing.T, v version, test func(*testing.T, *deployment)) {
	for mode, deploy := range map[string]func(*testing.T) *deployment{
		"standalone": func(t *testing.T) *deployment { return newStandalone(t, t.TempDir()) },
		"cluster":    func(t *testing.T) *deployment { return newCluster(t, v) },
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			test(t, deploy(t))
		})
	}
}

func TestReleaseCanTakeOverBeforeTheSwitch(t *testing.T) {
	fromEach(t, beforeRules4, func(t *testing.T, d *deployment, released version) {
		l := startLoad(d)
		// The log alone comes first, since a snapshot would hide the entries before it.
		for _, snapshot := range []bool{false, true} {
			d.startAll(today.server(t))
			if snapshot {
				d.snapshot(l.c)
			}
			d.elect(d.nodes[d.leader().number%len(d.nodes)])
			l.check()
			wantSwitchPending(d, released)
			d.stopAll(syscall.SIGKILL)
			d.startAll(released.server(t))
			l.check()
		}
	})
}

func TestUpgradeCommandSwitches(t *testing.T) {
	fromEach(t, newestInCI(beforeRules4), func(t *testing.T, d *deployment, released version) {
		l := startLoad(d)
		d.startAll(today.server(t, "--stay-on-version"))
		wantSwitchPending(d, released)
		awaitHTTPAnswer(d, releaseLaterRoute, "upgrade_required")
		awaitHTTPAnswer(d, acquireRoute, map[version]string{release100: "upgrade_required", release110: "lease_s"}[released])
		upgrade(d)
		awaitRules(d, today.Rules)
		awaitHTTPAnswer(d, acquireRoute, "lease_s")
		awaitHTTPAnswer(d, releaseLaterRoute, "not_held")
		l.check()
		upgrade(d) // succeeds when there is nothing to do
		wantReleaseRefusesStores(d, released)
		l.check()
	})
}

func TestWaiterKeepsItsPlaceThroughTheSwitch(t *testing.T) {
	forEach(t, beforeRules4, func(t *testing.T, released version) {
		d := newStandalone(t, t.TempDir()) // in a cluster any election empties the queues
		d.startAll(released.server(t, "--token-floor", tokenFloor))
		d.writeEntry(d.client())
		d.startAll(today.server(t))
		c := connect2(t, d.leader().Addr, "")
		c.exchange(acquire2(0, 3600, 1, "a")+acquire2(3600, 3600, 2, "a"), 1)
		require.Eventually(t, "the waiter", func() bool { return d.leader().status().Waiters == 1 })
		upgrade(d)
		awaitRules(d, today.Rules)
		want := fmt.Sprintf("[%x %x]", "R"+u64(nthToken(1))+"a\n", "A"+u64(nthToken(2))+u64(2)+"a\n")
		if got := c.exchange(release2(nthToken(1), "a"), 2); got != want {
			t.Errorf("got %s, want the release and the waiter's grant, %s", got, want)
		}
	})
}

func TestAutomaticSwitchWaitsForStayOnVersion(t *testing.T) {
	inBothModes(t, release100, func(t *testing.T, d *deployment) {
		l, staying := startLoad(d), d.nodes[len(d.nodes)-1]
		staying.start(withShortDelay(t, "--stay-on-version"))
		for _, n := range d.except(staying) {
			n.start(withShortDelay(t))
		}
		d.elect(d.nodes[0])
		wantNoAutomaticSwitch(d.nodes[0], release100)
		wantSwitchPending(d, release100)
		staying.start(withShortDelay(t))
		awaitRules(d, today.Rules)
		l.check()
		wantReleaseRefusesStores(d, release100)
		l.check()
	})
}

func TestAutomaticSwitchWaitsForLastNodeAndDelay(t *testing.T) {
	inBothModes(t, release110, func(t *testing.T, d *deployment) {
		l, last := startLoad(d), d.nodes[0]
		if others := d.except(last); len(others) > 0 {
			for _, n := range others {
				n.start(withShortDelay(t))
			}
			d.elect(others[0])
			wantNoAutomaticSwitch(others[0], release110)
		}
		last.start(withShortDelay(t))
		awaitRules(d, today.Rules)
		// A slow machine only makes this longer.
		if uptime := last.status().Uptime; uptime < shortDelay.Seconds() {
			t.Errorf("switched when the last node had run for %.2fs, want at least %v", uptime, shortDelay)
		}
		l.check()
	})
}

func TestUpgradeIsRefusedWhileAMemberIsDownOrOld(t *testing.T) {
	forEach(t, oldestInCI(beforeRules4), func(t *testing.T, released version) {
		d := newCluster(t, released)
		d.startNew(released)
		l, odd := startLoad(d), d.nodes[2]
		// The others see the member run the new program first, and must not rely on that.
		d.startAll(today.server(t))
		odd.stop(syscall.SIGKILL)
		for _, n := range d.running() {
			// Its last answers may still be on their way.
			require.Eventually(t, "the member to stay down", func() bool {
				return staysTrue(t, n.Server, electionTimeout, func(s status) bool { return !s.Members[odd.number-1].Up })
			})
		}
		wantUpgradeRefused(d, odd)
		odd.start(released.server(t))
		d.settle()
		wantUpgradeRefused(d, odd)
		d.elect(odd)
		l.check()
	})
}

func TestNewStoreStartsWithNewestRules(t *testing.T) {
	inBothModes(t, today, func(t *testing.T, d *deployment) {
		for _, released := range slices.Concat(beforeRules4, newestInCI(withRules4), newestInCI(withRules5)) {
			wantReleaseRefusesStores(d, released)
		}
		startLoad(d)
	})
}

func TestReleasesCanTakeOverANewStoreThatStaysOnItsVersion(t *testing.T) {
	t.Parallel()
	onNewStores(t, today, func(t *testing.T, d *deployment) {
		for i, n := range d.nodes {
			n.start(today.server(t, fmt.Sprint("--stay-on-version=", i == 0))) // one member is enough
		}
		d.settle()
		l := startLoad(d)
		wantSwitchPending(d, release150)
		for _, released := range releases(rules4) {
			d.startAll(released.server(t))
			l.check()
		}
	})
}

func TestNewClusterWithAnOldMemberStartsWithOldRules(t *testing.T) {
	forEach(t, slices.Concat(newestInCI(beforeRules4), newestInCI(withRules4), newestInCI(withRules5)), func(t *testing.T, released version) {
		d := newCluster(t, released)
		d.nodes[0].start(today.server(t))
		d.nodes[1].start(today.server(t))
		// The longer time-out lets a new member write the first entry.
		d.nodes[2].start(released.server(t, "--election-timeout", "2s"))
		d.settle()
		startLoad(d)
		if rules := d.nodes[0].status().Rules; rules.Active != released.Rules {
			t.Errorf("rules are %+v, want version %d", rules, released.Rules)
		}
	})
}

func upgrade(d *deployment) {
	d.t.Helper()
	require.Eventually(d.t, "ticket upgrade to succeed", func() bool {
		return run(d.t, today.ticket(d.t, d.leader().Server, "upgrade")).end == succeeded
	})
}

func wantUpgradeRefused(d *deployment, odd *node) {
	t := d.t
	t.Helper()
	require.Eventually(t, "the upgrade to be refused", func() bool {
		leader := d.leader()
		if leader == odd {
			d.elect(d.except(odd)[0])
			return false
		}
		code := request(t, leader.HTTP, "POST /upgrade", adminHeader).code
		if r := run(t, today.ticket(t, leader.Server, "upgrade")); code == http.StatusOK || r.end != "exit status 1" {
			t.Fatalf("POST /upgrade: %d; ticket upgrade: %s: %s", code, r.end, r.stderr)
		}
		return code == http.StatusConflict
	})
}

const (
	acquireRoute      = "POST /acquire?key=http&shared=true&lease=1s"
	releaseLaterRoute = "POST /release?key=free&token=1&after=1s"
)

func awaitHTTPAnswer(d *deployment, route, want string) {
	for _, n := range d.nodes {
		require.Eventually(d.t, route+" to answer with "+want, func() bool {
			return bytes.Contains(request(d.t, n.HTTP, route).body, []byte(want))
		})
	}
}

func wantSwitchPending(d *deployment, released version) {
	d.t.Helper()
	for _, n := range d.nodes {
		if rules := n.status().Rules; rules.Active != released.Rules || rules.Newest != today.Rules || rules.WaitingFor == "" {
			d.t.Fatalf("node %d has rules %+v, want %d active and a reason why not %d", n.number, rules, released.Rules, today.Rules)
		}
	}
	require.Eventually(d.t, "ticket status to show both versions", func() bool {
		out := run(d.t, today.ticket(d.t, d.leader().Server, "status")).stdout
		return namesVersion(out, released.Rules) && namesVersion(out, today.Rules)
	})
}

func namesVersion(text []byte, rules int) bool {
	return bytes.Contains(text, fmt.Append(nil, "version ", rules))
}

func wantNoAutomaticSwitch(n *node, released version) {
	n.t.Helper()
	if !staysTrue(n.t, n.Server, 2*shortDelay, func(s status) bool { return s.Rules.Active == released.Rules }) {
		n.t.Fatalf("node %d has switched to %+v", n.number, n.status().Rules)
	}
}

func awaitRules(d *deployment, want int) {
	d.t.Helper()
	for _, n := range d.nodes {
		require.Eventually(d.t, fmt.Sprintf("node %d to switch", n.number), func() bool {
			rules := n.status().Rules
			return rules.Active == want && rules.WaitingFor == ""
		})
	}
}

// wantReleaseRefusesStores also verifies that the attempt does a store no harm.
func wantReleaseRefusesStores(d *deployment, released version) {
	t := d.t
	t.Helper()
	for _, n := range d.nodes {
		// Release 1.0.0 panics on the entry of the switch. It explains its refusal once
		// the snapshot that follows the switch is stored.
		require.Eventually(t, "the released program to name the version that it refuses", func() bool {
			n.stop(syscall.SIGTERM)
			r := run(t, n.serve(released.server(t)))
			explained := r.end == "exit status 1" && namesVersion(r.stderr, today.Rules)
			if !explained && !bytes.Contains(r.stderr, []byte("panic: ")) {
				t.Fatalf("the released program on the store of node %d: %s, want a refusal:\n%s", n.number, r.end, r.stderr)
			}
			n.start(n.command)
			d.settle()
			return explained
		})
	}
	awaitRules(d, today.Rules)
}
