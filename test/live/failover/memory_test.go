package failover

import (
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// A cluster in memory leaves no log to compare with, so this goes by what the clients report.
func TestLeaderAndFollowersInMemoryAreRestarted(t *testing.T) {
	need.Nightly(t)
	forLibraries(t, []string{"python", "rust2", "rust3"}, func(t *testing.T, l library) {
		tr := startTrial(t, loopbackCluster(t, leaseInMemory), l, leaseInMemory)
		for n := range 2 * tr.nodes.Size() {
			tr.awaitRound()
			node := n%tr.nodes.Size() + 1
			require.NoError(t, tr.nodes.Stop(node))
			require.NoError(t, tr.nodes.Start(node))
			require.NoError(t, tr.nodes.AwaitSettled(t.Context()))
		}
		tr.awaitRound()
		turns := tr.crowd.finish(t)
		failures, granted, lastOf := map[string]int{}, map[uint64]bool{}, map[int]uint64{}
		for _, turn := range turns {
			switch {
			case turn.result != released:
				failures[turn.result]++
			case granted[turn.token] || turn.token <= lastOf[turn.client]:
				t.Errorf("client %d got the token %d, which is not new", turn.client, turn.token)
			}
			granted[turn.token], lastOf[turn.client] = true, turn.token
		}
		t.Logf("%d turns", len(turns))
		if len(failures) > 0 {
			t.Errorf("turns have failed: %v", failures)
		}
	})
}
