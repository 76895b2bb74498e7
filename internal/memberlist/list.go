package memberlist

import (
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
	"ticketing/storage"
)

// List is what a member knows of its cluster when its store is created. Later lists are in the log.
type List struct {
	Cluster string
	Store   consensus.StoreID // zero until the store exists
	Self    consensus.NodeID
	// Join is set if "ticketd init --join" created the store to replace another.
	Join    bool
	Members []consensus.Member // by rising node

	// The rest is zero in a list from "ticketd init --member".

	ID         consensus.ClusterID
	Generation uint32         // how often the cluster has been recovered
	Slot       consensus.Slot // of the list that a joiner was given
	// GrantAfter and TokenFloor go into the first log entry of a recovered cluster.
	GrantAfter time.Duration
	TokenFloor uint64

	firstHash [32]byte // of the cluster's first list, which need not be this one
}

// NewSole returns the list of a new cluster, whose only member is node 1 with the given store.
func NewSole(cluster string, store consensus.StoreID, at consensus.Addresses) *List {
	m := sole(cluster, consensus.Member{Node: 1, Store: store, Addresses: at})
	m.firstHash = m.hashOfMembers()
	return m
}

// Successor returns the list of the cluster that takes the place of m's after the loss of a
// majority. Its only member is m's, with a new store. Clients see the same cluster, but it has a
// new ID, or an old member's list could remove the new members.
func (m *List) Successor(at consensus.Addresses) *List {
	next := sole(m.Cluster, consensus.Member{Node: m.Self, Store: consensus.StoreID(storage.NewID()), Addresses: at})
	next.firstHash, next.Generation = m.Hash(), m.Generation+1
	return next
}

func sole(cluster string, member consensus.Member) *List {
	member.Voter = true
	m := &List{Cluster: cluster, Store: member.Store, Self: member.Node, Members: []consensus.Member{member}}
	rand.Read(m.ID[:]) // never fails: the runtime ends the process instead
	return m
}

// FromList returns the list of node self, which is in list: a joiner gets it from the leader.
// firstHash is the Hash of the other members.
func FromList(cluster string, firstHash [32]byte, self consensus.NodeID, list consensus.MemberList) (*List, error) {
	own, listed := list.Member(self)
	if !listed || own.Store == (consensus.StoreID{}) || list.Cluster == (consensus.ClusterID{}) {
		return nil, fmt.Errorf("the list lacks the cluster's ID, node %d, or the ID of its store", self)
	}
	return &List{Cluster: cluster, Store: own.Store, Self: self, Members: list.Members,
		ID: list.Cluster, Generation: list.Generation, Slot: list.Slot, firstHash: firstHash}, nil
}

// First returns the list that counts until the member has applied one from the log.
func (m *List) First() consensus.MemberList {
	return consensus.MemberList{Cluster: m.ID, Generation: m.Generation, Slot: m.Slot, Members: m.Members}
}

// fromInitMember reports whether the list is of the kind that store format 1 holds.
func (m *List) fromInitMember() bool { return m.ID == consensus.ClusterID{} }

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
	slices.SortFunc(m.Members, func(a, b consensus.Member) int { return int(a.Node) - int(b.Node) })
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
		for _, a := range memberaddr.All(one.Addresses) {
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
		of   func(*consensus.Member) string
	}{
		{"tls", func(one *consensus.Member) string { return one.TLS }},
		{"wire3", func(one *consensus.Member) string { return one.Wire3 }},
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
func (m *List) Own() consensus.Member {
	own, _ := m.First().Member(m.Self)
	return own
}
