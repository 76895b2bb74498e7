package sim

import (
	"slices"

	"ticketing/consensus"
)

// alwaysMembers checks that messages are accepted only from a member's current store, as far
// as the receiver has applied the log. A process on a copy of a store exchanges no messages,
// never leads, and is in no member's record. The exception is a reverted member, which those
// who can't tell may take for the member: it sends them nothing but pings and their answers.
type alwaysMembers struct {
	// lists are the stores of each member, by NodeID-1, in the order in which
	// they were its own.
	lists [consensus.MaxMembers][]listing
	// copies are processes on copies, by what hellos call them.
	copies map[uint64]bool
}

// listing is a store and the slot of the entry that put it on the list.
type listing struct {
	store consensus.StoreID
	from  consensus.Slot
}

// founded: the cluster begins with a store.
func (a *alwaysMembers) founded(h *host) {
	a.lists[h.id-1] = []listing{{store: h.store}}
}

// replaced: e, which counts, is chosen.
func (a *alwaysMembers) replaced(e *consensus.Entry) {
	id := e.Payload[0]
	a.lists[id-1] = append(a.lists[id-1], listing{consensus.StoreID(e.Payload[1:]), e.Slot})
}

// relisted is called when l takes effect.
func (a *alwaysMembers) relisted(l consensus.MemberList) {
	for _, m := range l.Members {
		if !a.isCurrent(m.Node, m.Store) {
			a.lists[m.Node-1] = append(a.lists[m.Node-1], listing{m.Store, l.Slot})
		}
	}
}

// used reports whether any store has had a number.
func (a *alwaysMembers) used(id consensus.NodeID) bool { return len(a.lists[id-1]) > 0 }

// isCurrent reports whether store is the last that has had a number.
func (a *alwaysMembers) isCurrent(id consensus.NodeID, store consensus.StoreID) bool {
	return a.used(id) && a.current(id) == store
}

func (a *alwaysMembers) current(id consensus.NodeID) consensus.StoreID {
	return a.lists[id-1][len(a.lists[id-1])-1].store
}

// listed reports whether store has ever had a number.
func (a *alwaysMembers) listed(id consensus.NodeID, store consensus.StoreID) bool {
	return a.indexOf(id, store) >= 0
}

// indexOf returns the last listing of a store. Two rival joins can each be listed more than once.
func (a *alwaysMembers) indexOf(id consensus.NodeID, store consensus.StoreID) int {
	for i, l := range slices.Backward(a.lists[id-1]) {
		if l.store == store {
			return i
		}
	}
	return -1
}

// started: a process begins on a copy.
func (a *alwaysMembers) started(h *host, process uint64) {
	if a.copies == nil {
		a.copies = map[uint64]bool{}
	}
	if h.onCopy && !h.reverted {
		a.copies[process] = true
	}
}

// heard is called when h accepts m, which was sent under the hello as.
func (a *alwaysMembers) heard(h *host, as *consensus.Hello, m *consensus.Message) {
	if h.onCopy && !h.reverted {
		checkMembers.failf("%v runs on a copy of its store, but accepted a message that n%d sent to another process", h, as.Node)
	}
	if a.copies[as.Self.Process] {
		checkMembers.failf("%v accepted a message from a process that runs on a copy of the store of n%d", h, as.Node)
	}
	i := a.indexOf(as.Node, as.Store)
	if i < 0 && h.sim.checks.lists.proposedStores[as.Store] { // a pending list may name it
		return
	}
	if i < 0 && isPing(m) && knowsNoStores(h) { // it can't tell another new store from a member
		return
	}
	if i < 0 {
		checkMembers.failf("%v accepted a message from n%d, whose store is not a member", h, as.Node)
	}
	list := a.lists[as.Node-1]
	if i+1 == len(list) {
		return
	}
	if h.node.Consensus().Applied >= list[i+1].from {
		checkMembers.failf("%v accepted a message from the old store of n%d after applying its replacement in slot %d",
			h, as.Node, list[i+1].from)
	}
}

// isPing reports whether m is a ping or its answer.
func isPing(m *consensus.Message) bool { return m.Ballot.Round == 0 }

// knowsNoStores reports whether h has not learnt yet which stores are members.
func knowsNoStores(h *host) bool {
	hello, _ := h.node.Hello()
	return hello.Newest == "" && hello.Stores == [consensus.MaxMembers]consensus.StoreID{}
}

// recorded is called when h has made its record of the other members durable.
func (a *alwaysMembers) recorded(h *host) {
	if len(a.copies) == 0 {
		return
	}
	r, _ := h.disk.image.record()
	for i, seen := range r.LastSeen {
		if a.copies[seen.Process] {
			checkMembers.failf("%v has recorded a process on a copy of the store of n%d as that member", h, i+1)
		}
	}
}

// copySends is called when a process on a copy sends m.
func (a *alwaysMembers) copySends(h *host, m *consensus.Message) {
	if h.reverted && !isPing(m) {
		checkMembers.failf("%v takes part although its disk was reverted: it sends %v", h, (*message)(m))
	}
}

// flushed: a round of a process has ended that runs on a copy.
func (a *alwaysMembers) flushed(h *host, st *consensus.State) {
	if st.Role == consensus.RoleLeader || h.node.Serving() {
		checkMembers.failf("%v leads while running on a copy of its store", h)
	}
}
