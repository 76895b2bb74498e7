package memberlist

import (
	"fmt"
	"slices"

	"ticketing/consensus"
)

// List is the cluster configuration recorded by "ticketd init".
type List struct {
	Cluster string
	Store   consensus.StoreID // zero until the store exists
	Self    consensus.NodeID
	// Join is set if the store was created to replace another.
	Join    bool
	Members []Member // by node
}

// New parses and validates the entries of "ticketd init --member". Nodes are numbered from 1.
func New(cluster string, self int, join bool, texts []string) (*List, error) {
	m := &List{Cluster: cluster, Join: join}
	for _, text := range texts {
		one, err := parseMember(text)
		if err != nil {
			return nil, err
		}
		m.Members = append(m.Members, one)
	}
	slices.SortFunc(m.Members, func(a, b Member) int { return int(a.Node) - int(b.Node) })
	if len(m.Members) != 3 && len(m.Members) != 5 {
		return nil, fmt.Errorf("%d members: a cluster has three or five", len(m.Members))
	}
	if self < 1 || self > len(m.Members) {
		return nil, fmt.Errorf("node %d is not one of the %d members", self, len(m.Members))
	}
	m.Self = consensus.NodeID(self)
	return m, m.check()
}

// check rejects duplicate node numbers and addresses.
func (m *List) check() error {
	owner := map[string]consensus.NodeID{}
	for i := range m.Members {
		one := &m.Members[i]
		if int(one.Node) != i+1 {
			return fmt.Errorf("members must be numbered from 1 to %d without duplicates", len(m.Members))
		}
		for _, a := range one.Addresses() {
			if other, taken := owner[a]; taken {
				return fmt.Errorf("address %s is used by both node %d and node %d", a, other, one.Node)
			}
			owner[a] = one.Node
		}
	}
	return nil
}

// CheckOptionalAddresses requires tls= and wire3= on all members or on none. Otherwise
// their clients would have no service under some leaders.
func (m *List) CheckOptionalAddresses() error {
	for _, kind := range []struct {
		name string
		of   func(*Member) string
	}{
		{"tls", func(one *Member) string { return one.TLS }},
		{"wire3", func(one *Member) string { return one.Wire3 }},
	} {
		with, without := 0, 0
		for i := range m.Members {
			if kind.of(&m.Members[i]) != "" {
				with = i + 1
			} else {
				without = i + 1
			}
		}
		if with != 0 && without != 0 {
			return fmt.Errorf("node %d has %s= but node %d does not: set it for all members or for none", with, kind.name, without)
		}
	}
	return nil
}

// Own returns this node's entry in the member list.
func (m *List) Own() *Member { return &m.Members[m.Self-1] }

// Peers are the addresses at which the members reach each other.
func (m *List) Peers() (list []string) {
	for i := range m.Members {
		list = append(list, m.Members[i].Peer)
	}
	return list
}

// HTTPOf is a member's HTTP address; empty if it has none.
func (m *List) HTTPOf(n consensus.NodeID) string {
	if n == 0 {
		return ""
	}
	return m.Members[n-1].HTTP
}
