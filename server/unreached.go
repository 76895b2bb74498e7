package server

import (
	"cmp"
	"context"
	"strings"
	"time"

	"ticketing/consensus"
	"ticketing/internal/sleep"
)

// unreachedCheckInterval is how often a member looks whether it is a leader that no client reaches.
const unreachedCheckInterval = 500 * time.Millisecond

// redirectedHostsPatience is how long the warning of such a leader waits for the follower to name the hosts.
const redirectedHostsPatience = 3 * time.Second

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
			s.warnOfMakingWay(ctx, successor)
		}
	}
}

// warnOfMakingWay asks the successor for the redirected hosts only now, so that the hand-over waits for nothing.
func (s *Server) warnOfMakingWay(ctx context.Context, successor consensus.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, redirectedHostsPatience)
	defer cancel()
	// The warning is due also if one of these questions fails.
	list, _ := onLoop(ctx, s, s.replica.node.List)
	hosts, _ := s.loop.AskRedirectedHosts(ctx, successor)
	member, _ := list.Member(successor)
	s.cfg.Log.Warn("handing over the leadership, because no lock client reaches this leader while a follower keeps redirecting them; "+
		"check that the redirected hosts know this machine's address, that no firewall is in their way, "+
		"and that they do not use a removed secret which that follower still accepts",
		"to", successor, "address", member.Peer, "redirected_hosts", cmp.Or(strings.Join(hosts, " "), "unknown"))
}
