package node

import (
	"slices"

	"ticketing/consensus"
)

// Only the leader serves lock clients. If a firewall cuts them off from it while the members still reach it, no
// election follows, and the followers go on sending everybody to a leader that nobody reaches.
//
// So such a leader makes way for a follower that clients do reach. Silence alone is no reason, because the clients may
// have gone away, and one that knows only the leader would come back to a follower. The leader acts on either of two
// findings:
//
//   - Its connected clients all miss a roll call, while one of their hosts keeps answering a follower. That takes
//     about 3 s. rollcall.go has the steps.
//   - It has heard from no client for as long as a healthy one stays silent, while a follower keeps redirecting clients.
//     Redirects alone prove nothing, because a host that runs many short commands looks the same. But by then the
//     redirected clients would have arrived. This covers the clients that a roll call cannot ask: those with no connection
//     to the leader, those of wire 3, and those whose machine the members see under different addresses.
//
// The leader cannot know of a client that has no connection at the time, such as a cron job. If that one does not
// reach the successor, it loses its service, as it would in any other change of leader.

// unreached is the state of that rule.
type unreached struct {
	// The first and the last of this follower's latest redirects, which have no gap of redirectsGap between them.
	firstRedirect, lastRedirect consensus.MonotonicTime
	// sentToLeader are where the redirects went. Unlike Node.Redirected, they include clients that only probe, and
	// outlast a change of leader.
	sentToLeader recentHosts
	answered     recentHosts // this follower's roll calls
	call         rollCall
	// nextAttempt is when this member may make way again.
	nextAttempt consensus.MonotonicTime
}

// recentHosts are the last few hosts that have done something, the latest last.
type recentHosts []recentHost

type recentHost struct {
	host string
	at   consensus.MonotonicTime
}

func (r *recentHosts) note(address string, now consensus.MonotonicTime) {
	host := withoutPort(address)
	others := slices.DeleteFunc(*r, func(known recentHost) bool { return known.host == host })
	if len(others) == recentHostsMax {
		others = slices.Delete(others, 0, 1)
	}
	*r = append(others, recentHost{host, now})
}

// since returns those that were noted at start or later, in alphabetical order.
func (r *recentHosts) since(start consensus.MonotonicTime) (hosts []string) {
	for _, known := range *r {
		if known.at >= start {
			hosts = append(hosts, known.host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// noteSentToLeader records that this node has just redirected the lock client at address.
func (n *Node) noteSentToLeader(address string) {
	if !n.redirectedLately() {
		n.unreached.firstRedirect = n.now
	}
	n.unreached.lastRedirect = n.now
	n.unreached.sentToLeader.note(address, n.now)
}

// SentToLeader returns some of the hosts whose lock clients this node has lately redirected, in alphabetical order.
func (n *Node) SentToLeader() []string {
	if !n.redirectedLately() {
		return nil
	}
	return n.unreached.sentToLeader.since(n.unreached.firstRedirect)
}

func (n *Node) redirectedLately() bool {
	last := n.unreached.lastRedirect
	return last != 0 && n.now < last+redirectsGap
}

func (n *Node) keepsRedirecting() bool {
	return n.redirectedLately() && n.unreached.lastRedirect >= n.unreached.firstRedirect+redirectingSpan
}

// mayMakeWay reports whether this node is a leader that is free to hand over now.
func (n *Node) mayMakeWay() bool {
	if !n.Serving() || n.core.TransferringLeadership() || n.core.ChangeState().Phase != consensus.ChangeNone {
		return false
	}
	return len(n.others) > 0 && n.now >= n.lead.latest.since+makeWayTenure && n.now >= n.unreached.nextAttempt
}

// makeWay begins to hand the leadership to successor, which may be 0. It returns successor, or 0 if it does nothing.
func (n *Node) makeWay(successor consensus.NodeID) consensus.NodeID {
	if successor == 0 || n.core.TransferTo(successor) != nil {
		return 0
	}
	n.unreached.nextAttempt = n.now + makeWayInterval
	return successor
}

// successors are the voters that clients reach, and to which the leader could hand over now. 0 is none.
type successors struct {
	redirecting consensus.NodeID // keeps redirecting clients
	// witness is the one whose clients have answered the roll call for longest, without a break since witnessSince.
	witness      consensus.NodeID
	witnessSince consensus.MonotonicTime
}

func (n *Node) reachedSuccessors() (s successors) {
	for i := range n.others {
		m := &n.others[i]
		r := n.reportOf(m)
		if listed, _ := n.list.Member(m.id); r == nil || !listed.Voter || !n.canTakeOver(m.id) {
			continue
		}
		if r.redirecting && s.redirecting == 0 {
			s.redirecting = m.id
		}
		if since := m.watchdog.reports.rollCallSince; since != 0 && (s.witness == 0 || since < s.witnessSince) {
			s.witness, s.witnessSince = m.id, since
		}
	}
	return s
}
