package client

import (
	"strings"
	"testing"
	"time"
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

func TestAHolderDialsNobodyElseWhileItWaitsForTheLeadersHandshake(t *testing.T) {
	withSlowLeader(t, 8*time.Second, func(t *testing.T, c *playedCluster) {
		pass(8 * time.Second)
		c.wantDials(-1, 1, 1)
		pass(time.Minute)
	})
}

func TestAHolderWaitsForASlowHandshakeAlsoIfNoServerHasNamedALeader(t *testing.T) {
	withSlowLeader(t, 8*time.Second, func(t *testing.T, c *playedCluster) {
		c.kill(1)
		pass(3 * time.Second)
		c.start(1)
		pass(5 * time.Second)
		c.wantDials(-1, 1, 1)
		pass(time.Minute)
	})
}

func TestACallerKeepsAFollowersConnectionWhileItWaitsForTheLeadersHandshake(t *testing.T) {
	withSlowLeader(t, 5500*time.Millisecond, func(t *testing.T, c *playedCluster) {
		_, err := c.env.client.TryAcquire(t.Context(), "other")
		wantErrors(t, err)
		if !strings.HasSuffix(c.names[0], ":9") { // with mapped ports, the client cannot tell which member a redirect names
			c.wantDials(-1, 2) // the first connection carried the requests, since no leader had been named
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
		if pass(patientHeadStartMax + time.Second); c.env.client.main.current.Load() == nil {
			t.Error("the client has not found the new leader")
		}
	})
}
