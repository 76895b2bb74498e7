package failover

import (
	"errors"
	"testing"
	"time"

	"ticketing/jepsen/testbed"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

const (
	longLease     = time.Minute
	expiringLease = 8 * time.Second  // where the test may have to wait for one to expire
	leaseInMemory = 20 * time.Second // which is also how long a new cluster grants nothing
)

func unlessShort(lease time.Duration) time.Duration {
	if *shortLeases {
		return 2 * time.Second
	}
	return lease
}

func TestLeaderIsKilled(t *testing.T) {
	forLibraries(t, []string{"go", "python", "rust2"}, func(t *testing.T, l library) {
		lease, allowed := longLease, cost{}
		if l.published { // it cannot recover a response that died with the leader
			lease, allowed = expiringLease, cost{expired: 1, notHeld: 1}
		}
		inEachTrial(t, func(t *testing.T) {
			tr := startTrial(t, loopbackCluster(t, 0), l, unlessShort(lease))
			tr.restartLeaders(tr.nodes.Kill)
			tr.finish(allowed, faults*crowdSize/2)
		})
	})
}

func TestLeaderIsRestarted(t *testing.T) {
	forLibraries(t, []string{"go", "python", "rust2", "rust3"}, func(t *testing.T, l library) {
		lease, resumed := unlessShort(longLease), faults*crowdSize/2
		if l.version3 { // it counts the wait as part of the lease, and keeps no places
			lease, resumed = longLease, 0
		}
		inEachTrial(t, func(t *testing.T) {
			tr := startTrial(t, loopbackCluster(t, 0), l, lease)
			tr.restartLeaders(tr.nodes.Stop)
			tr.finish(cost{}, resumed)
		})
	})
}

func TestGoWaitersLoseNothingWhenTheLeaderVanishes(t *testing.T) {
	forLibraries(t, []string{"go"}, func(t *testing.T, l library) {
		tr, reappear := cutOffLeader(t, l, longLease)
		tr.awaitRound()
		reappear()
		tr.finish(cost{}, crowdSize/2)
	})
}

// The third-party clients wait on a silent connection for as long as it stays silent.
func TestPublishedWaitersAreStrandedWhenTheLeaderVanishes(t *testing.T) {
	forLibraries(t, need.Size([]string{"python"}, []string{"python", "rust2"}), func(t *testing.T, l library) {
		tr, reappear := cutOffLeader(t, l, expiringLease)
		require.Eventually(t, "the waiters' places are given up", func() bool { return tr.status(tr.beside).Places.GivenUp > uint64(crowdSize/2) })
		if s := tr.status(tr.beside); s.Waiters > crowdSize/2 {
			t.Errorf("%d waiters have found the new leader", s.Waiters)
		}
		reappear()
		tr.finish(cost{expired: 1, notHeld: 1, failed: 1}, 0)
	})
}

// cutOffLeader starts a trial in network namespaces, and then drops all packets from
// and to the leader's until reappear is called.
func cutOffLeader(t *testing.T, l library, lease time.Duration) (tr *trial, reappear func()) {
	need.Capability(t, testbed.Missing("netns"))
	network, err := testbed.New(testbed.Options{Program: serverProgram(t), Dir: t.TempDir(), Nodes: 3, Netns: true, Args: electionFlags()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, network.Close()) })
	tr = startTrial(t, network.Cluster, l, lease)
	tr.awaitRound()
	leader := tr.awaitHealthy()
	for ; leader == tr.beside; leader = tr.awaitHealthy() { // the crowd would vanish too
		require.NoError(t, errors.Join(tr.nodes.Stop(leader), tr.nodes.Start(leader)))
		tr.awaitRound()
	}
	a, b := followers(leader)
	require.Eventually(t, "the clients are connected to followers too", func() bool { return tr.status(a).Conns+tr.status(b).Conns >= crowdSize })
	changeLinks := func(change func(from, to int) error) {
		require.NoError(t, errors.Join(change(leader, a), change(leader, b), change(a, leader), change(b, leader)))
	}
	changeLinks(network.Cut)
	return tr, func() { changeLinks(network.Heal) }
}
