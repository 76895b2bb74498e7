package client

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"ticketing/test/kit/require"
)

// These tests are about a client without spares, whose handshake with the new leader waits behind those of a whole fleet.

// withSlowLeader holds a lock, and kills the leader before the client has a spare. Member 2 leads next, and each of its
// handshakes takes so long.
func withSlowLeader(t *testing.T, handshake time.Duration, test func(t *testing.T, c *playedCluster)) {
	withCluster(t, func(t *testing.T, c *playedCluster) {
		greet := c.env.greet
		c.env.greet = func(s *session, addr string) bool {
			if addr != c.addrs[2] {
				return greet(s, addr)
			}
			select {
			case <-time.After(handshake):
				return greet(s, addr)
			case <-c.env.over:
				return false
			}
		}
		defer c.env.holdInBackground()()
		c.believe(2)
		c.kill(0)
		test(t, c)
	})
}

func (c *playedCluster) wantDialsAtMost(most int, members ...int) {
	c.env.t.Helper()
	for _, member := range members {
		if dials := c.env.dialled(c.addrs[member]); len(dials) > most {
			c.env.t.Errorf("member %d was dialled at %v, want at most %d times", member, dials, most)
		}
	}
}

func TestAHolderDialsNobodyElseWhileItWaitsForTheLeadersHandshake(t *testing.T) {
	withSlowLeader(t, 8*time.Second, func(t *testing.T, c *playedCluster) {
		pass(8 * time.Second)
		c.wantDialsAtMost(1, 1, 2)
		pass(time.Minute)
	})
}

func TestAHolderWaitsForASlowHandshakeAlsoIfNoServerHasNamedALeader(t *testing.T) {
	withSlowLeader(t, 8*time.Second, func(t *testing.T, c *playedCluster) {
		c.kill(1)
		pass(3 * time.Second)
		c.start(1)
		pass(5 * time.Second)
		c.wantDialsAtMost(1, 1, 2)
		pass(time.Minute)
	})
}

func TestACallerKeepsAFollowersConnectionWhileItWaitsForTheLeadersHandshake(t *testing.T) {
	withSlowLeader(t, 5500*time.Millisecond, func(t *testing.T, c *playedCluster) {
		_, err := c.env.client.TryAcquire(t.Context(), "other")
		wantErrors(t, err)
		if !strings.HasSuffix(c.names[0], ":9") { // with mapped ports, the client cannot tell which member a redirect names
			c.wantDialsAtMost(2, 1) // the first connection carried the requests, since no leader had been named
		}
	})
}

func TestAHolderMovesOnFromANamedLeaderWhoseHandshakeNeverEnds(t *testing.T) {
	withSlowLeader(t, forever, func(t *testing.T, c *playedCluster) {
		pass(20 * time.Second)
		c.believe(1)
		pass(time.Minute)
	})
}

func TestAMemberThatHasTakenOverFromTheNamedLeaderIsUsedOnceItsConnectionOpens(t *testing.T) {
	withSlowLeader(t, forever, func(t *testing.T, c *playedCluster) {
		time.AfterFunc(dialHeadStart/2, func() { c.believe(1) })
		_, err := c.env.client.TryAcquire(t.Context(), "other")
		wantErrors(t, err)
		if took := c.env.elapsed(); took > 2*dialHeadStart {
			t.Errorf("the call took %v", took)
		}
	})
}

func TestAHolderAsksItsSparesSoonWhileAHandshakeWithTheFormerLeaderHangs(t *testing.T) {
	withConnectedHolder(t, func(t *testing.T, c *playedCluster) {
		greet := c.env.greet
		c.env.greet = func(s *session, addr string) bool {
			if addr == c.addrs[0] {
				<-c.env.over
				return false
			}
			return greet(s, addr)
		}
		c.believe(1)
		c.open(0)[0].nc.Close()
		if pass(patientHeadStartMax + time.Second); c.env.client.pool.current.Load() == nil {
			t.Error("the client has not found the new leader")
		}
	})
}

func TestTheHoldersOfAFleetDoNotAllDialTheSameMemberFirst(t *testing.T) {
	dialledFirst := map[int]bool{}
	for range 20 { // with three runs each, they all choose the same member once in 10^17 times
		withSlowLeader(t, forever, func(t *testing.T, c *playedCluster) {
			c.believe(1)
			pass(patientPauseMax)
			dialledFirst[len(c.env.dialled(c.addrs[1]))] = true // member 2 would not tell, since it may be dialled for a spare
			pass(time.Minute)
		})
	}
	if !dialledFirst[0] || !dialledFirst[1] {
		t.Errorf("member 1 was dialled so often before the first pause had ended: %v", dialledFirst)
	}
}

func TestTheHangingDialsOfOtherClientsHoldUpNoCallButOnlySpares(t *testing.T) {
	withCluster(t, func(t *testing.T, c *playedCluster) {
		hang := func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		var others []*Client
		for range 2 * crowdSize {
			other := require.Value(New([]string{"127.0.0.9:1"}, WithDialer(hang)))
			others = append(others, other)
			go other.TryAcquire(t.Context(), "k")
		}
		pass(time.Second)
		defer c.env.holdInBackground()()
		wantAt(t, "acquired", c.env.elapsed(), time.Second)
		if pass(time.Second); len(c.open()) != 1 {
			t.Errorf("the client has %d connections while the others dial", len(c.open()))
		}
		for _, other := range others {
			other.Close()
		}
		if pass(spareDelayMax); len(c.open()) != 2 {
			t.Errorf("the client has %d connections afterwards", len(c.open()))
		}
	})
}
