package server

import (
	"context"
	"time"

	"ticketing/internal/sleep"
)

// unreachedCheckInterval is how often a member looks whether it is a leader that no client reaches.
const unreachedCheckInterval = 500 * time.Millisecond

// makeWayWhenUnreached hands the leadership over whenever the lock clients reach a follower, and none
// reaches this leader. node/unreached.go explains the rule.
func (s *Server) makeWayWhenUnreached(ctx context.Context) {
	for sleep.For(ctx, unreachedCheckInterval) {
		// The sequencer is asked first, because the other question can take a system call for each connection.
		may, err := onLoop(ctx, s, s.replica.node.MayMakeWay)
		if err != nil || !may || s.loop.ReachedByClients(ctx) {
			continue
		}
		if successor, err := onLoop(ctx, s, s.replica.node.MakeWay); err == nil && successor != 0 {
			s.cfg.Log.Warn("handing over the leadership, because no lock client reaches this leader while a follower keeps redirecting them; "+
				"check this machine's firewall and network, and that the clients know its address", "to", successor)
		}
	}
}
