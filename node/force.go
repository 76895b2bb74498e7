package node

import (
	"errors"
	"math"

	"ticketing/lock"
	"ticketing/node/exchange"
)

var (
	// ErrNotServing says that this node answers no requests: see Serving.
	ErrNotServing = errors.New("this node is not serving requests")

	errPending = errors.New("too many pending requests; try again")
)

// ForceRelease proposes to end the grant that holds key with token, including the rest of
// its key set. There is no answer: FindToken shows the outcome. The error says why nothing
// was proposed.
func (n *Node) ForceRelease(key string, token uint64) error {
	switch {
	case !n.Serving():
		return ErrNotServing
	case n.pending.unproposedBytes() >= pendingBytesMax:
		return errPending
	}
	n.pending.add(n.appendForce(nil, key, token))
	return nil
}

// ForceReleaseInTurn is ForceRelease for one grant of many. Under overload these wait for their turns
// like the requests of one client, so the caller must bound how many are under way. The node must be
// Serving. They are lost if its ballot changes.
func (n *Node) ForceReleaseInTurn(key string, token uint64) {
	n.admit(&forcedReleases, n.appendForce(nil, key, token))
}

// forcedReleases stands for a client in the turns. No connection has its number, and no secret its name.
var forcedReleases = exchange.Batch{Origin: exchange.Origin{Conn: math.MaxUint64, Name: "forced releases"}}

func (n *Node) appendForce(commands []byte, key string, token uint64) []byte {
	if n.extended() {
		return lock.AppendForce(commands, 0, token, []byte(key))
	}
	return lock.AppendRevoke(commands, 0, token, []byte(key))
}
