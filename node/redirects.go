package node

import (
	"slices"
	"strings"

	"ticketing/consensus"
)

// A client follows a redirect only to an address that it was given. One that does not know the
// leader therefore asks the other members again and again, and has no service, while the cluster
// looks healthy. Only the member that redirects it can tell the operator.

const (
	// A host is reported after redirectsReported redirects that span redirectsSpan or more.
	// Many clients that reconnect at once after a change of leader are thus left out.
	redirectsReported = 10
	redirectsSpan     = 5 * second
	// redirectsGap without a redirect ends a host's count. Our clients try once a second.
	redirectsGap = 10 * second
	// redirectedHostsMax bounds the memory. Further hosts are ignored until there is room.
	redirectedHostsMax = 32
)

// Redirected is a host whose clients have been sent to the same leader again and again.
type Redirected struct {
	Host        string
	Count       uint64
	First, Last consensus.MonotonicTime
}

// redirects counts by host, since a client comes back from a new port each time.
type redirects struct {
	leader consensus.NodeID // that the hosts were sent to
	hosts  []Redirected
}

// countRedirects notes that the clients with these addresses were sent to the leader.
func (n *Node) countRedirects(addresses []string) {
	r := &n.stats.redirects
	if len(addresses) == 0 || n.lead.leader == 0 {
		return
	}
	if r.leader != n.lead.leader {
		*r = redirects{leader: n.lead.leader}
	}
	r.hosts = slices.DeleteFunc(r.hosts, n.redirectsEnded)
	for _, address := range addresses {
		host := withoutPort(address)
		if i := slices.IndexFunc(r.hosts, func(h Redirected) bool { return h.Host == host }); i >= 0 {
			r.hosts[i].Count++
			r.hosts[i].Last = n.now
		} else if len(r.hosts) < redirectedHostsMax {
			r.hosts = append(r.hosts, Redirected{host, 1, n.now, n.now})
		}
	}
}

func withoutPort(address string) string {
	return strings.Trim(address[:max(0, strings.LastIndexByte(address, ':'))], "[]")
}

func (n *Node) redirectsEnded(h Redirected) bool { return n.now >= h.Last+redirectsGap }

// Redirected returns the hosts that this node keeps sending to the present leader, most often first.
func (n *Node) Redirected() []Redirected {
	r := &n.stats.redirects
	hosts := slices.DeleteFunc(slices.Clone(r.hosts), func(h Redirected) bool {
		return r.leader != n.lead.leader || n.redirectsEnded(h) || h.Count < redirectsReported || h.Last < h.First+redirectsSpan
	})
	slices.SortStableFunc(hosts, func(a, b Redirected) int { return int(b.Count) - int(a.Count) })
	return hosts
}
