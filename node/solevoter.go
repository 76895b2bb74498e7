package node

import (
	"fmt"

	"ticketing/consensus"
)

// A sole voter is its own quorum. If it runs on an old copy of its store, and its cluster has
// grown since the copy was made, it would grant keys beside that cluster. So would a new store
// that "ticketd init" has made on a machine which should have joined. Its only way to find out
// is to be dialled by the other members, so after a start it gives them time for that.

// listener is the state of that wait.
type listener struct {
	until     consensus.MonotonicTime // 0: it has not begun
	claimedBy consensus.NodeID        // see Status.ClaimedBy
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
	if n.cfg.Consensus.Store == (consensus.StoreID{}) || l.until != 0 && n.now >= l.until || l.claimedBy != 0 {
		return false
	}
	own, _ := n.list.Member(n.cfg.Consensus.Node)
	return own.Voter && n.list.Voters() == 1
}

// dialledByAnotherCluster withdraws a sole voter that is listening, and adds that to the reason for
// which the sender of h is rejected. Nothing is recorded, and a node that serves is left alone,
// because the other cluster may be the stray one. A sender that has applied no list shows nothing.
func (n *Node) dialledByAnotherCluster(h *consensus.Hello, why error) error {
	if n.listening() && h.Applied != 0 {
		n.listener.claimedBy = h.Node
		n.core.Withdraw()
	}
	if n.listener.claimedBy == 0 {
		return why
	}
	return fmt.Errorf("%w; node %d grants nothing beside that cluster: give it an empty directory and run ticketd join --replaces %[2]d, "+
		"or stop the other cluster and restart it", why, n.cfg.Consensus.Node)
}
