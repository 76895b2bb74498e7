package memberaddr

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// NodeMax is the highest number that a member can have. It repeats consensus.MaxMembers for clients.
const NodeMax = 7

// Selector is how an operator names a member. Exactly one field is set.
type Selector struct {
	Node    int
	Address string // a host, or a host and a port
}

// UnmarshalText reads a number, a host, a host and a port, or the long form of --address, which
// stands for its peer address.
func (s *Selector) UnmarshalText(b []byte) error {
	text := string(b)
	if node, err := strconv.ParseInt(text, 0, 0); err == nil {
		if node < 1 || node > NodeMax {
			return fmt.Errorf("node %d: members are numbered from 1 to %d", node, NodeMax)
		}
		*s = Selector{Node: int(node)}
		return nil
	}
	if long, err := ParseLong(text); err == nil {
		text = long.Peer
	}
	if _, isHost := WithPort(text, PeerPort); !isHost && CheckOne(text) != nil {
		return fmt.Errorf("%q: expected a member's number, its host, or one of its addresses as HOST:PORT", text)
	}
	*s = Selector{Address: text}
	return nil
}

// String returns the address, or "node" and the number.
func (s Selector) String() string {
	if s.Node != 0 {
		return fmt.Sprint("node ", s.Node)
	}
	return s.Address
}

// Find returns the number that s stands for among members, or 0 if none has its address. A number
// stands for itself, listed or not. Names are not resolved: that of a dead machine may lead
// nowhere, or already to another member.
func (s Selector) Find(members map[int]Addresses) (int, error) {
	if s.Node != 0 {
		return s.Node, nil
	}
	found := 0
	for node := 1; node <= NodeMax; node++ {
		if !slices.ContainsFunc(All(members[node]), s.matches) {
			continue
		}
		if found != 0 {
			return 0, fmt.Errorf("nodes %d and %d are both at %s: give the member's number, or its host and port", found, node, s.Address)
		}
		found = node
	}
	return found, nil
}

func (s Selector) matches(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	wantHost, wantPort, err := net.SplitHostPort(s.Address)
	if err != nil {
		wantHost, wantPort = strings.Trim(s.Address, "[]"), port
	}
	return port == wantPort && canonicalHost(host) == canonicalHost(wantHost)
}

func canonicalHost(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}
