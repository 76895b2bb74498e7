package logsim

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/consensus"
)

// A Member is a machine. Its ID is its place in Simulation.Members, and is what packets,
// scenarios and the Checker go by. Its Node is its number in the cluster. The two are the same
// for a founder, but a later machine may get the number of one that is still running.

// defaultAddress is where a machine listens until it moves. The founders' list names none.
func defaultAddress(id consensus.NodeID) string { return "123456789abcdef"[id-1 : id] }

// NewSoleVoter is NewCluster for a cluster that begins with one member.
func NewSoleVoter(cfg consensus.Config, rate float64) *Simulation {
	sim := newEmpty(cfg, 1)
	sim.AddMachine(1, rate).found()
	return sim
}

// Convert restarts the only member of a simulation without store IDs as a sole voter, on the same disk.
func (m *Member) Convert() {
	state := m.Disk.State
	m.NewStore(false)
	m.SwapDisk(state)
	m.found()
}

func (m *Member) found() {
	m.Sim.Checker.byDelivery = true
	m.StartWith(consensus.MemberList{Cluster: consensus.ClusterID{1}, Members: []consensus.Member{m.Listed(true)}})
}

// AddMachine adds a machine with a new store, which is to have that number. It does not start it.
func (sim *Simulation) AddMachine(node consensus.NodeID, rate float64) *Member {
	id := consensus.NodeID(len(sim.Members) + 1)
	m := &Member{Sim: sim, ID: id, Node: node, Address: defaultAddress(id), rate: rate}
	sim.Members = append(sim.Members, m)
	m.NewStore(false)
	return m
}

// StartWith starts a store for the first time, with the list that init or join has given it.
func (m *Member) StartWith(l consensus.MemberList) {
	m.first = l
	m.Start()
}

// Created reports whether the machine has ever been started.
func (m *Member) Created() bool { return m.starts > 0 }

// Listed returns the machine's line of a member list.
func (m *Member) Listed(voter bool) consensus.Member {
	listed := consensus.Member{Node: m.Node, Store: m.Store, Voter: voter}
	if m.Address != defaultAddress(m.Node) {
		listed.Peer = m.Address
	}
	return listed
}

// MachineOf returns the machine that has a store, or nil.
func (sim *Simulation) MachineOf(store consensus.StoreID) *Member {
	if i := slices.IndexFunc(sim.Members, func(m *Member) bool { return m.Store == store }); i >= 0 {
		return sim.Members[i]
	}
	return nil
}

// dials returns the machine that m reaches when it dials a number, or 0.
func (m *Member) dials(n consensus.NodeID) consensus.NodeID {
	contacts := m.Core.Contacts()
	i := slices.IndexFunc(contacts, func(c consensus.Member) bool { return c.Node == n })
	if i < 0 {
		return 0
	}
	address := contacts[i].Peer
	if address == "" {
		address = defaultAddress(n)
	}
	for _, other := range m.Sim.Members {
		if other.Address == address {
			return other.ID
		}
	}
	return 0
}

// reaches returns the machines that m dials.
func (m *Member) reaches() (machines Set) {
	for _, c := range m.Core.Contacts() {
		if id := m.dials(c.Node); id != 0 {
			machines.Add(id)
		}
	}
	return machines
}

// greet says hello to each machine that m dials, but for those in skip.
func (m *Member) greet(skip Set) {
	m.dialled = m.reaches()
	for _, other := range m.Sim.Members {
		if m.dialled.Has(other.ID) && !skip.Has(other.ID) {
			m.SendHello(other.ID)
		}
	}
}

// Redial begins all of m's connections again, as a driver does with those that are rejected or silent.
func (m *Member) Redial() { m.greet(0) }

// request is the last change of the members that a process was asked for.
type request struct {
	at       consensus.MonotonicTime
	last     consensus.Slot // of its log at that time
	answered Set            // the machines that have answered a message sent since
}

// Change asks m to make wanted the members.
func (m *Member) Change(wanted []consensus.Member) error {
	wanted = slices.SortedFunc(slices.Values(wanted), func(a, b consensus.Member) int { return int(a.Node) - int(b.Node) })
	m.Core.Tick(m.Clock())
	err := m.Core.Change(wanted, nil)
	if err == nil {
		m.request = request{at: m.Clock(), last: m.Core.State().Last, answered: m.answeredNow()}
	}
	m.Settle()
	return err
}

// noteAnswer keeps what the check of rule 4 needs to know of a message that m receives.
func (m *Member) noteAnswer(p *Packet) {
	answer := p.M.Type == consensus.MsgHeartbeatResponse || p.M.Type == consensus.MsgPromise
	if answer && m.request.at != 0 && p.M.Sent >= m.request.at {
		m.request.answered.Add(p.From)
	}
	if answer && p.As != nil && p.M.Sent == m.Clock() {
		m.instant = request{at: m.Clock(), answered: m.answeredNow()}
		m.instant.answered.Add(p.From)
	}
}

// answeredNow returns the machines that have answered a message which was sent at this very
// time. While time stands still, no answer can be newer.
func (m *Member) answeredNow() Set {
	if m.instant.at != m.Clock() {
		return 0
	}
	return m.instant.answered
}

// printList shows a list by its machines: the voters, and after a "+" the learners.
func (sim *Simulation) printList(members []consensus.Member) string {
	var voters, learners []string
	for _, listed := range members {
		name := "?"
		if m := sim.MachineOf(listed.Store); m != nil {
			name = fmt.Sprint(m.ID)
		}
		if listed.Voter {
			voters = append(voters, name)
		} else {
			learners = append(learners, name)
		}
	}
	slices.Sort(voters)
	slices.Sort(learners)
	return strings.TrimSuffix(strings.Join(voters, ",")+"+"+strings.Join(learners, ","), "+")
}

// ParseList reads a list of machines such as "1,2,3+4": the voters, and after a "+" the learners.
func (sim *Simulation) ParseList(text string) (members []consensus.Member) {
	for i, part := range strings.SplitN(text, "+", 2) {
		for id := range strings.SplitSeq(part, ",") {
			members = append(members, sim.Members[number(id)-1].Listed(i == 0))
		}
	}
	return members
}
