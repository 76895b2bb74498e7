package node

import (
	"errors"

	"ticketing/lock"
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
	case n.pending.queuedBytes() >= pendingBytesMax:
		return errPending
	}
	command := lock.AppendRevoke
	if n.extended() {
		command = lock.AppendForce
	}
	n.pending.add(command(nil, 0, token, []byte(key)))
	return nil
}
