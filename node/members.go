package node

import (
	"fmt"
	"slices"

	"ticketing/consensus"
)

// member is what a node knows of another member, beyond what consensus needs.
type member struct {
	id       consensus.NodeID
	watchdog watchdog
	process  uint64 // the one met last; 0: none yet
	program  Program
	// rejected is the last store that was rejected under this member's id: a new
	// store waits like that for Replace.
	rejected consensus.StoreID
}

func otherMembers(cfg *consensus.Config) (others []member) {
	for id := consensus.NodeID(1); int(id) <= len(cfg.List.Members); id++ {
		if id != cfg.Node {
			others = append(others, member{id: id})
		}
	}
	return others
}

// member returns the other member with that id.
func (n *Node) member(id consensus.NodeID) *member {
	for i := range n.others {
		if n.others[i].id == id {
			return &n.others[i]
		}
	}
	panic(fmt.Sprintf("BUG: node %d is not another member of node %d's cluster", id, n.cfg.Consensus.Node))
}

// Hello introduces this node to another member, at the start of
// each connection and whenever Output.Hello is set. False: not yet.
func (n *Node) Hello() (consensus.Hello, bool) { return n.core.Hello() }

// HandleHello handles the hello of another member, which runs program. An error says
// why that member is rejected: its connection is to be closed.
func (n *Node) HandleHello(h *consensus.Hello, program Program) error {
	m := n.member(h.Node)
	if err := n.core.HandleHello(h); err != nil {
		if h.Store != n.core.Membership().Stores[h.Node-1] {
			m.rejected = h.Store
		}
		return err
	}
	if !n.core.Admitted(h) {
		return nil // it may be a copy, whose program must not decide an upgrade
	}
	if m.process != h.Self.Process {
		n.upgrade.due = 0 // a member that keeps restarting has not proved its program
	}
	m.process, m.program = h.Self.Process, program
	return nil
}

// RejectedBy records that a member has closed the connection from this one, and why.
func (n *Node) RejectedBy(from consensus.NodeID, why string) { n.core.RejectedBy(from, why) }

// AcceptsFrom reports whether messages of the member that sent h may be given to
// Message. Ask before each one.
func (n *Node) AcceptsFrom(h *consensus.Hello) bool { return n.core.AcceptsFrom(h) }

// Message handles a message of another member.
func (n *Node) Message(from consensus.NodeID, m *consensus.Message) {
	w := &n.member(from).watchdog
	w.answered = w.answered || m.IsAnswer()
	w.carried(m)
	n.core.Step(from, m)
}

// PeerConnected records that this node has a new connection for sending to a member.
func (n *Node) PeerConnected(to consensus.NodeID) { n.member(to).watchdog.connected = true }

// PeerDisconnected records that the connection on which a member sends has ended by itself.
func (n *Node) PeerDisconnected(from consensus.NodeID) {
	w := &n.member(from).watchdog
	w.up, w.answered = false, false
	n.core.PeerDisconnected(from)
}

// Up reports by NodeID-1 which of the other members have answered lately.
func (n *Node) Up() []bool {
	up := make([]bool, len(n.cfg.Consensus.List.Members))
	for i := range n.others {
		up[n.others[i].id-1] = n.others[i].watchdog.up
	}
	return up
}

// isolated reports whether all other members of a cluster are known to be down.
func (n *Node) isolated() bool {
	return len(n.others) > 0 && n.cfg.PingInterval != 0 && !slices.Contains(n.Up(), true)
}

// Replace proposes that store replaces a member's, and returns the
// slot of the entry. An error says why that can't be done, or not now. Without
// force it also refuses what looks like a typo in id or store.
func (n *Node) Replace(id consensus.NodeID, store consensus.StoreID, force bool) (consensus.Slot, error) {
	if n.drain.finished() {
		return 0, ErrNotServing
	}
	if err := n.core.CheckReplace(id, store); err != nil {
		return 0, err
	}
	switch m := n.member(id); {
	case force:
	case m.watchdog.up:
		return 0, fmt.Errorf("node %d still answers with its current store: check the node number, stop that node first, or use --force", id)
	case m.rejected != store:
		return 0, fmt.Errorf("store %x has not connected as node %d: check the store id, start the node with the new store first, or use --force", store, id)
	}
	return n.core.Replace(id, store)
}

// Membership is what this node has recorded of the cluster's stores.
func (n *Node) Membership() consensus.MembershipRecord { return n.core.Membership() }
