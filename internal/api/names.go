package api

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// NameNodes words members for a message: "node 1 (a.example)", or "nodes 1 (a.example) and 2 (b.example)".
// Operators know the hosts, and the logs and metrics have the numbers. There must be at least one.
func (s *Status) NameNodes(nodes ...int) string {
	var texts []string
	for _, node := range nodes {
		texts = append(texts, s.label(node))
	}
	last := len(texts) - 1
	if last == 0 {
		return "node " + texts[0]
	}
	return "nodes " + strings.Join(texts[:last], ", ") + " and " + texts[last]
}

// label leaves the host out if it is not known, or if it tells nothing because all members share it.
func (s *Status) label(node int) string {
	host := hostOf(s.Member(node))
	hostsDiffer := slices.ContainsFunc(s.Members, func(m Member) bool { return hostOf(m) != host })
	if host == "" || !hostsDiffer {
		return strconv.Itoa(node)
	}
	return fmt.Sprintf("%d (%s)", node, host)
}

// hostOf prefers the peer address, which is the one in --members. A standalone server has none.
func hostOf(m Member) string {
	host, _, _ := net.SplitHostPort(cmp.Or(m.Peer, m.Client))
	return host
}
