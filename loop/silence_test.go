package loop

import (
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// Package node checks how long this takes, in virtual time.
func TestMembersDialAgainWhenAProxySwallowsEverything(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	c := newCluster(t)
	before, _ := c.status(c.leader(-1))
	for i := range c.links {
		require.Eventually(t, "all members are connected", func() bool { return c.procs[i].metric("ticketd_peers_connected") == "2" })
	}
	for i := range c.links {
		for _, p := range c.links[i] {
			p.There.Silence()
		}
	}
	require.Eventually(t, "a new leader serves", func() bool {
		after, _ := c.status(c.leader(-1))
		return after.Serving && before.Consensus.Ballot.Less(after.Consensus.Ballot)
	})
}
