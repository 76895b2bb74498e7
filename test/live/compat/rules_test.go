//go:build compat

package compat

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/test/kit/require"
)

// rulesOfAStayingRelease are those with which the last release begins a store under --stay-on-version.
// They have neither pools nor holder IDs, and today's server does not lead under them.
const rulesOfAStayingRelease = 4

// startOnOldRules starts the last release on new stores, and a load on it.
func startOnOldRules(d *deployment) *load {
	d.t.Helper()
	d.startAll(lastRelease.server(d.t, "--stay-on-version"))
	d.awaitRules(rulesOfAStayingRelease)
	l := startLoad(d)
	require.Eventually(d.t, "a holder ID to be refused as unsupported", func() bool {
		receipt, err := l.c.AcquireAs(patiently(d.t), jobID, []string{"too-early"}, time.Hour)
		if err == nil {
			d.t.Fatalf("before the switch, a job has got %+v", receipt)
		}
		return errors.Is(err, client.ErrUnsupported)
	})
	return l
}

// One member is enough, and --stay-on-version does not hold it back.
func TestTodaysLeaderEndsOldRulesAndTheReleaseCanStillTakeOver(t *testing.T) {
	inBothModes(t, lastRelease, func(t *testing.T, d *deployment) {
		l, handOver := startOnOldRules(d), queueWithTicket(t, d, lastRelease, time.Minute)
		upgraded := d.nodes[0]
		upgraded.start(today.server(t, "--stay-on-version"))
		d.elect(upgraded)
		d.awaitRules(lastRelease.Rules)
		l.check()
		d.stopAll(syscall.SIGKILL)
		d.startAll(lastRelease.server(t, "--stay-on-version"))
		d.awaitRules(lastRelease.Rules)
		l.check()
		handOver()
	})
}

func TestTodaysTicketSwitchesTheRulesOfTheRelease(t *testing.T) {
	inBothModes(t, lastRelease, func(t *testing.T, d *deployment) {
		l := startOnOldRules(d)
		for _, line := range []string{"acquire a --take 1", "acquire a --holder-id j --lease 1m", "renew a --holder-id j --lease 1m", "release a --holder-id j"} {
			require.Eventually(t, "ticket "+line+" to advise the switch, and to say that it is final", func() bool {
				r := run(t, today.ticketFor(t, d, strings.Fields(line)...))
				return r.end == "exit status 75" && bytes.Contains(r.stderr, []byte("`ticket upgrade`; a switch to new rules is final"))
			})
		}
		upgrade(t, d)
		d.awaitRules(lastRelease.Rules)
		l.check()
	})
}

func TestTheReleaseCanTakeOverANewStoreThatStaysOnItsVersion(t *testing.T) {
	inBothModes(t, today, func(t *testing.T, d *deployment) {
		for i, n := range d.nodes {
			n.start(today.server(t, fmt.Sprint("--stay-on-version=", i == 0))) // one member is enough
		}
		d.awaitRules(lastRelease.Rules)
		l := startLoad(d)
		d.startAll(lastRelease.server(t))
		l.check()
	})
}

func TestANewClusterWithAMemberOfTheReleaseStartsWithItsRules(t *testing.T) {
	t.Parallel()
	d := newCluster(t, lastRelease)
	d.nodes[0].start(today.server(t))
	d.nodes[1].start(today.server(t))
	// The longer time-out lets one of today's members write the first entry.
	d.nodes[2].start(lastRelease.server(t, "--election-timeout", "2s"))
	d.awaitRules(lastRelease.Rules)
	startLoad(d)
}
