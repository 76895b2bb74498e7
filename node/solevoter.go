package node

import (
	"fmt"
	"slices"

	"ticketing/consensus"
)

// A sole voter is its own quorum. If it runs on an old copy of its store, and its cluster has
// grown since the copy was made, it would grant keys beside that cluster. So would a new store
// that "ticketd init" has made on a machine which should have joined. Its only way to find out
// is to be dialled by the other members, so after a start it gives them time for that.

// Claim says that a member of another cluster of this name has this node's address on its list.
type Claim struct {
	// Node and Store are the dialler's. Node is 0 if the record of the claim is unreadable.
	Node  consensus.NodeID
	Store consensus.StoreID
	Host  string // from which it dialled; empty: not known
	// DialledAs is the number that the other cluster has for this address.
	DialledAs consensus.NodeID
	// Proven says that the dialler had the cluster secret. Such a claim counts at any time, and
	// outlasts a restart.
	Proven bool
}

// listener is the state of that wait.
type listener struct {
	until consensus.MonotonicTime // 0: it has not begun
	claim *Claim                  // see Status.Claim
}

// beginListening starts the time once the node can be dialled. Loading a large store may take
// longer than the whole wait.
func (n *Node) beginListening() {
	if n.listener.until != 0 || n.cfg.Consensus.Store == (consensus.StoreID{}) {
		return
	}
	if _, ok := n.core.Hello(); ok {
		n.listener.until = n.now + listenTime
	}
}

// listening reports whether this node is a sole voter that still waits to hear from members that
// it does not know of. It proposes nothing meanwhile, so the requests of its clients wait.
func (n *Node) listening() bool {
	l := &n.listener
	if n.cfg.Consensus.Store == (consensus.StoreID{}) || l.until != 0 && n.now >= l.until || l.claim != nil {
		return false
	}
	return n.soleVoter()
}

func (n *Node) soleVoter() bool {
	own, _ := n.list.Member(n.cfg.Consensus.Node)
	return own.Voter && n.list.Voters() == 1
}

// dialledByAnotherCluster withdraws a sole voter that is listening, and adds that to the reason for
// which the sender of h is rejected. Anybody may have sent h, so a node that serves is left alone.
// A sender that has applied no list shows nothing.
func (n *Node) dialledByAnotherCluster(h *consensus.Hello, why error) error {
	if n.listening() && h.Applied != 0 {
		n.withdraw(Claim{Node: h.Node, Store: h.Store, DialledAs: n.cfg.Consensus.Node})
	}
	if n.listener.claim == nil {
		return why
	}
	return fmt.Errorf("%w; node %d grants nothing beside that cluster, and its /readyz says what to do", why, n.cfg.Consensus.Node)
}

// HandleClaim takes a proven claim: one that has just been made, or that an earlier process has
// recorded. It reports whether this has withdrawn the node, in which case the caller records it.
//
// A recovered cluster ignores claims, because the members that it has left behind keep dialling it.
// So does any cluster if the dialler is one of its own members, which has a wrong address for another.
func (n *Node) HandleClaim(c Claim) (withdrawn bool) {
	own := func(m consensus.Member) bool { return m.Store == c.Store }
	if earlier := n.listener.claim; earlier != nil && earlier.Proven || !n.soleVoter() || n.list.Generation != 0 ||
		slices.ContainsFunc(n.list.Members, own) || slices.ContainsFunc(n.core.Contacts(), own) {
		return false
	}
	n.withdraw(c)
	return true
}

// withdraw does not retire the store, because the dialler may be the stray one.
func (n *Node) withdraw(c Claim) {
	n.listener.claim = &c
	n.core.Withdraw()
}
