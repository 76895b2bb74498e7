//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// shortDelay replaces the ten minutes before the automatic switch.
const shortDelay = time.Second

// tooOldToJoin is what a cluster on today's rules tells a machine of the release.
var tooOldToJoin = fmt.Sprintf("knows only rules up to %d: install the release that the other members run", lastRelease.Rules)

func withShortDelay(t *testing.T, args ...string) cluster.Command {
	program := cluster.Build(t, "ticketing/cmd/ticketd", "-ldflags=-w -X main.upgradeDelay="+shortDelay.String())
	return cluster.Command{Program: program, Args: args}
}

func upgrade(t *testing.T, s service) {
	t.Helper()
	require.Eventually(t, "ticket upgrade to succeed", func() bool {
		return run(t, today.ticket(t, s.leaderServer(), "upgrade")).end == succeeded
	})
}

func wantNoAutomaticSwitch(t *testing.T, s service) {
	t.Helper()
	if !staysTrue(t, s.leaderServer(), 2*shortDelay, func(s status) bool { return s.Rules.Active == lastRelease.Rules }) {
		t.Fatal("the rules have been switched")
	}
}

func TestTheCountdownWaitsForStayOnVersionAndThenLocksTheReleaseOut(t *testing.T) {
	inBothModes(t, lastRelease, func(t *testing.T, d *deployment) {
		d.startNew(lastRelease)
		l, handOver := startLoad(d), queueWithTicket(t, d, lastRelease, time.Minute)
		for i, n := range d.nodes {
			n.start(withShortDelay(t, fmt.Sprint("--stay-on-version=", i == 0))) // one member is enough
		}
		wantNoAutomaticSwitch(t, d)
		d.nodes[0].start(withShortDelay(t))
		d.awaitRules(today.Rules)
		l.check()

		for _, n := range d.nodes {
			require.Eventually(t, "the snapshot after the switch", func() bool { return len(d.storedSnapshot(n)) > 0 })
			d.settle()
			wantReleaseLeavesStoreAlone(n)
		}
		if d.cluster != nil {
			r := run(t, lastRelease.join(t, d.cluster.Machine(1).Peer, newMachine(t, d.cluster), d.nodes[0].flag("--cluster-secret-file")))
			if r.end != "exit status 1" || !bytes.Contains(r.stderr, []byte(tooOldToJoin)) {
				t.Errorf("a join of the release: %s: %s", r.end, r.stderr)
			}
			awaitVoters(d, len(d.nodes)) // and no learner
		}
		l.check()
		handOver()
	})
}

func TestTheReleaseRefusesANewStore(t *testing.T) {
	t.Parallel()
	d := newStandalone(t, t.TempDir())
	d.startNew(today)
	wantReleaseLeavesStoreAlone(d.nodes[0])
}

// wantReleaseLeavesStoreAlone tries the release on a node, and then starts the node as before.
func wantReleaseLeavesStoreAlone(n *node) {
	t := n.t
	t.Helper()
	n.stop(syscall.SIGTERM)
	before := n.readStore()
	r := run(t, n.serve(lastRelease.server(t)))
	if r.end != "exit status 1" || !bytes.Contains(r.stderr, fmt.Append(nil, "version ", today.Rules)) {
		t.Fatalf("the release on the store of node %d: %s, want a refusal:\n%s", n.number, r.end, r.stderr)
	}
	if !reflect.DeepEqual(n.readStore(), before) {
		t.Errorf("the release has changed the store of node %d", n.number)
	}
	n.start(n.command)
}

func TestTheCountdownInMemoryWaitsForStayOnVersionAndThenLocksTheReleaseOut(t *testing.T) {
	t.Parallel()
	c := newMemoryCluster(t, lastingLease)
	c.start(lastRelease, 1, 2, 3)
	c.settle(lastRelease)
	workers, handOver := startWorkers(t, c.addrs()), queueWithTicket(t, c, lastRelease, lastingLease)
	for _, member := range c.Numbers() {
		c.run(withShortDelay(t, fmt.Sprint("--stay-on-version=", member == 1)), member)
		c.settle(lastRelease)
	}
	wantNoAutomaticSwitch(t, c)
	c.run(withShortDelay(t), 1)
	c.settle(today)

	c.start(lastRelease, 3)
	require.Eventually(t, "the release to say why it gets no place", func() bool { return strings.Contains(c.Log(3), tooOldToJoin) })
	awaitProgress(t, workers)
	handOver()
}

// A leader of the release knows no newer rules, and answers that all is done.
func TestTicketUpgradeFailsWhileTheReleaseLeadsAnUpgradedMember(t *testing.T) {
	t.Parallel()
	d := newCluster(t, lastRelease, "--election-timeout=2s")
	d.startNew(lastRelease)
	d.except(d.leader())[0].start(today.server(t))
	d.settle()
	if got := run(t, today.ticket(t, d.leaderServer(), "upgrade")); got.end == succeeded || !strings.Contains(string(got.stderr), "upgrade all members first") {
		t.Errorf("%s: %s%s", got.end, got.stdout, got.stderr)
	}
}
