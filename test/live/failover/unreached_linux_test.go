package failover

import (
	"strings"
	"testing"
	"time"

	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
	"ticketing/test/kit/vanish"
)

// Nobody is redirected here, so only a roll call can move the leader.
func TestALeaderMakesWayOnlyIfItsMissingClientStillReachesAFollower(t *testing.T) {
	t.Parallel()
	connect := func(c *calmCluster) (current, spare *rawclient.Conn) {
		dial := func(member int) *rawclient.Conn {
			conn := require.Result[*rawclient.Conn](c.t)(rawclient.Dial(c.Machine(member).Client, ""))
			c.t.Cleanup(func() { conn.Close() })
			return conn
		}
		current, spare = dial(c.leader), dial(c.follower)
		c.keepsItsLeader(15*time.Second, time.Second, nil) // a new leader calls no roll
		return current, spare
	}
	runSideBySide(t, map[string]func(*calmCluster){
		"it is cut from the leader": func(c *calmCluster) {
			current, _ := connect(c)
			vanish.Deafen(c.t, current.Conn)
			require.Eventually(c.t, "the leader has made way for that follower", func() bool {
				leader, err := c.Leader(c.t.Context())
				return err == nil && leader == c.follower && strings.Contains(c.Log(c.leader), "no lock client reaches this leader")
			})
		},
		"it has gone away": func(c *calmCluster) {
			current, spare := connect(c)
			vanish.Deafen(c.t, spare.Conn)
			vanish.Deafen(c.t, current.Conn)
			c.keepsItsLeader(6*time.Second, time.Second, nil)
		},
	})
}
