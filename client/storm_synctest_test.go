package client

import (
	"context"
	"net"
	"testing"
	"time"

	"ticketing/test/kit/require"
)

// These tests are about the rules that only Go has for the handshakes of a whole fleet.

func TestTheHoldersOfAFleetDoNotAllDialTheSameMemberFirst(t *testing.T) {
	dialledFirst := map[int]bool{}
	for range 20 { // with three runs each, they all choose the same member once in 10^17 times
		withCluster(t, func(t *testing.T, c *playedCluster) {
			greet := c.env.greet
			c.env.greet = func(s *session, addr string) bool {
				if addr == c.addrs[2] {
					<-c.env.over
					return false
				}
				return greet(s, addr)
			}
			defer c.env.holdInBackground()()
			c.believe(1)
			c.kill(0)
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
