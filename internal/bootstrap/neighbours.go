package bootstrap

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"ticketing/internal/memberaddr"
)

// A secrets directory belongs to one cluster, because its clients use any server that its file "addresses" leads
// to. The hosts in that file that are not in --members are an applicant's neighbours. It founds no cluster while
// one of them is a member of another.

// Neighbours takes the addresses that clients use, and returns the peer addresses to ask. The file does not have the
// peer port, so a host with the usual client port is asked at the usual peer port, and any other at this machine's.
func (p *Plan) Neighbours(clientAddresses []string) (peers []string) {
	for _, address := range clientAddresses {
		host, clientPort, _ := net.SplitHostPort(address)
		if slices.ContainsFunc(p.Machines, func(m Machine) bool { return strings.EqualFold(hostOf(m.Client), host) }) {
			continue
		}
		peerPort := memberaddr.PeerPort
		if clientPort != memberaddr.ClientPort {
			_, peerPort, _ = net.SplitHostPort(p.Own.Peer)
		}
		peers = append(peers, net.JoinHostPort(host, peerPort))
	}
	return peers
}

// CheckNeighbours takes the reports of the neighbours that have a store. It returns the reason not to found, or "".
// A shared DNS name may resolve to this cluster's own founders, which are ignored.
func (p *Plan) CheckNeighbours(reports []Report) string {
	for _, r := range reports {
		if isFounder := r.Forming && r.Hash == p.Hash(); !isFounder {
			return fmt.Sprintf(`the file "addresses" in --secrets-dir leads to %s, a member of a running cluster named %s, whose clients would `+
				`use a new cluster too. To join that cluster, add its members to --members. For a second cluster, make other secrets with `+
				`"ticketd certs --dir". To found all the same, take that cluster's hosts out of the file`, r.Name, r.Cluster)
		}
	}
	return ""
}
