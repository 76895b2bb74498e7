package node

import (
	"slices"

	"ticketing/consensus"
)

// Only the leader serves lock clients. If a firewall cuts them off from it while the members still reach it, no
// election follows, and the followers go on sending everybody to a leader that nobody reaches.
//
// So a follower says in its report that it keeps redirecting clients. That alone proves nothing, because a host
// that runs many short commands looks the same. But if the leader has heard from no client in all that time, the
// redirected ones have not arrived, and it is serving nobody. It then makes way for that follower. Only the driver
// knows whether clients are heard, so it is the driver that calls MakeWay.
//
// The leader cannot know of a client that has no connection at the time, such as a cron job. If that one does not
// reach the successor, it loses its service, as it would in any other change of leader.

// unreached is the state of that rule.
type unreached struct {
	// The first and the last of this follower's latest redirects, which have no gap of redirectsGap between them.
	firstRedirect, lastRedirect consensus.MonotonicTime
	// hosts are where the last of those redirects went, the latest last. Unlike Node.Redirected, they include
	// clients that only probe, and outlast a change of leader.
	hosts []string
	// nextAttempt is when this member may make way again.
	nextAttempt consensus.MonotonicTime
}

// noteSentToLeader records that this node has just redirected the lock client at address.
func (n *Node) noteSentToLeader(address string) {
	if !n.redirectedLately() {
		n.unreached.firstRedirect = n.now
		n.unreached.hosts = nil
	}
	n.unreached.lastRedirect = n.now

	host := withoutPort(address)
	hosts := slices.DeleteFunc(n.unreached.hosts, func(known string) bool { return known == host })
	if len(hosts) == sentToLeaderMax {
		hosts = slices.Delete(hosts, 0, 1)
	}
	n.unreached.hosts = append(hosts, host)
}

// SentToLeader returns some of the hosts whose lock clients this node has lately redirected, in alphabetical order.
func (n *Node) SentToLeader() []string {
	if !n.redirectedLately() {
		return nil
	}
	return slices.Sorted(slices.Values(n.unreached.hosts))
}

func (n *Node) redirectedLately() bool {
	last := n.unreached.lastRedirect
	return last != 0 && n.now < last+redirectsGap
}

func (n *Node) keepsRedirecting() bool {
	return n.redirectedLately() && n.unreached.lastRedirect >= n.unreached.firstRedirect+redirectingSpan
}

// MayMakeWay reports whether MakeWay would find a successor now.
func (n *Node) MayMakeWay() bool { return n.reachedSuccessor() != 0 }

// MakeWay begins to hand the leadership to a follower that keeps redirecting clients, and returns that follower.
// It returns 0 if it does nothing. Call it only if no lock client reaches this node.
func (n *Node) MakeWay() consensus.NodeID {
	successor := n.reachedSuccessor()
	if successor == 0 || n.core.TransferTo(successor) != nil {
		return 0
	}
	n.unreached.nextAttempt = n.now + makeWayInterval
	return successor
}

// reachedSuccessor returns a voter that clients reach, and to which this node could hand over now, or 0.
func (n *Node) reachedSuccessor() consensus.NodeID {
	if !n.Serving() || n.core.TransferringLeadership() || n.core.ChangeState().Phase != consensus.ChangeNone {
		return 0
	}
	if n.now < n.lead.latest.since+makeWayTenure || n.now < n.unreached.nextAttempt {
		return 0
	}
	for i := range n.others {
		m := &n.others[i]
		listed, _ := n.list.Member(m.id)
		if r := n.reportOf(m); r != nil && r.redirecting && listed.Voter && n.canTakeOver(m.id) {
			return m.id
		}
	}
	return 0
}
