package node

// A sole voter is its own quorum. If it runs on an old copy of its store, and its cluster has
// grown since the copy was made, it would grant keys beside that cluster. Its only way to find
// out is to be dialled by the other members, so after a start it gives them time for that.

// listening reports whether this node is a sole voter that still waits to hear from members that
// it does not know of. It proposes nothing meanwhile, so the requests of its clients wait.
func (n *Node) listening() bool { return n.now < n.listenUntil && n.list.Voters() == 1 }
