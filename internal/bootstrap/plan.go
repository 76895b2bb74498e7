// Package bootstrap decides what "ticketd serve --members" does on an applicant, which is a machine
// that has no store yet: found a cluster, join one, or wait. It does no I/O, so tests can run it
// under any order of events. server/applicant.go asks the other machines and acts on the decision.
//
// docs/internals/MEMBERSHIP.md says why the rules are safe.
package bootstrap

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
	"ticketing/internal/memberlist"
)

// ListenTime is longer than a member's longest pause between two dials. A new process founds nothing for that long.
const ListenTime = 4 * time.Second

// ReasonListening is the one reason to wait that every applicant may have, and that passes by itself.
const ReasonListening = "listening for members that may know this machine"

// Machine is one entry of --members.
type Machine struct {
	consensus.Addresses
	Name string // as the operator wrote it
}

// IsAt reports whether peer is this machine's address for the other members.
func (m Machine) IsAt(peer string) bool { return strings.EqualFold(m.Peer, peer) }

// Machines is the value of --members, sorted by peer address.
type Machines []Machine

// ParseMachines reads --members. Commas or spaces separate hosts. An entry that spells out its
// ports has commas of its own, so only spaces can separate it from the others.
func ParseMachines(text string) (Machines, error) {
	var machines Machines
	for word := range strings.FieldsSeq(text) {
		for _, name := range splitHosts(word) {
			at, err := memberaddr.ParseAddress(name, consensus.Addresses{})
			if err != nil {
				return nil, err
			}
			machines = append(machines, Machine{at, name})
		}
	}
	slices.SortFunc(machines, func(a, b Machine) int { return strings.Compare(a.Peer, b.Peer) })
	return machines, machines.check()
}

func splitHosts(word string) []string {
	first, _, _ := strings.Cut(word, ",")
	if _, _, err := net.SplitHostPort(first); err == nil {
		return []string{word}
	}
	return strings.FieldsFunc(word, func(r rune) bool { return r == ',' })
}

func (ms Machines) check() error {
	if len(ms) == 0 {
		return errors.New("the list is empty")
	}
	used := map[string]bool{}
	for _, m := range ms {
		for _, address := range memberaddr.All(m.Addresses) {
			if used[strings.ToLower(address)] {
				return fmt.Errorf("address %s is listed twice", address)
			}
			used[strings.ToLower(address)] = true
		}
	}
	return nil
}

// Find returns the machine that --address names, by its host or with its ports spelled out.
func (ms Machines) Find(address string) (Machine, error) {
	at, err := memberaddr.ParseAddress(address, consensus.Addresses{})
	if err != nil {
		return Machine{}, err
	}
	found := slices.DeleteFunc(slices.Clone(ms), func(m Machine) bool {
		if memberaddr.IsLong(address) {
			return !m.IsAt(at.Peer)
		}
		return !strings.EqualFold(hostOf(m.Peer), hostOf(at.Peer))
	})
	switch len(found) {
	case 0:
		return Machine{}, fmt.Errorf("%q is not in --members (%s)", address, ms)
	case 1:
		return found[0], nil
	}
	return Machine{}, fmt.Errorf("%q is the host of several entries in --members: give the whole entry", address)
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// Match reports whether these machines are exactly the members of list, with all their addresses.
func (ms Machines) Match(list consensus.MemberList) bool {
	return len(ms) == len(list.Members) && !slices.ContainsFunc(ms, func(m Machine) bool {
		listed, _ := m.in(list)
		return listed.Addresses != m.Addresses
	})
}

// in returns the member that list has at this machine's address.
func (m Machine) in(list consensus.MemberList) (consensus.Member, bool) {
	for _, member := range list.Members {
		if m.IsAt(member.Peer) {
			return member, true
		}
	}
	return consensus.Member{}, false
}

// CheckFounders returns why these machines cannot be all members of a new cluster, or nil.
func (ms Machines) CheckFounders() error {
	if len(ms) != 3 && len(ms) != 5 {
		return fmt.Errorf("a new cluster needs three or five machines, not %d", len(ms))
	}
	return (&Plan{Machines: ms}).founders().CheckOptionalAddresses()
}

// String returns the list as --members takes it.
func (ms Machines) String() string {
	var names []string
	for _, m := range ms {
		names = append(names, m.Name)
	}
	return strings.Join(names, " ")
}

// Plan is what an applicant knows from its settings.
type Plan struct {
	Cluster  string
	Machines Machines
	Own      Machine // one of Machines
	// Store is the ID with which it asks to join. All attempts of a process use the same, so one
	// whose answer was lost is not made twice.
	Store consensus.StoreID
}

// Others returns the machines to ask.
func (p *Plan) Others() Machines {
	return slices.DeleteFunc(slices.Clone(p.Machines), func(m Machine) bool { return m == p.Own })
}

// Node returns this machine's number in a cluster that the machines found.
func (p *Plan) Node() consensus.NodeID { return consensus.NodeID(slices.Index(p.Machines, p.Own) + 1) }

// Hash is equal for plans with the same cluster and machines, and for the stores that they found.
func (p *Plan) Hash() [32]byte { return p.founders().Hash() }

// founders returns the list that "ticketd init --member" would make of the machines.
func (p *Plan) founders() *memberlist.List {
	list := &memberlist.List{Cluster: p.Cluster, Self: p.Node()}
	for i, m := range p.Machines {
		list.Members = append(list.Members, consensus.Member{Node: consensus.NodeID(i + 1), Voter: true, Addresses: m.Addresses})
	}
	return list
}
