package backend

import (
	"context"

	"ticketing/consensus"
)

// Tokens is what a node knows of the token counter.
type Tokens struct {
	// Current is set if the node has applied its log and has a leader. Until then, Left
	// may be out of date.
	Current bool
	Left    uint64
}

// Tokens reads the token counter.
func (b *Backend) Tokens(ctx context.Context) (Tokens, error) {
	return onLoop(ctx, b, func(r *Replica) Tokens {
		n := r.Node.Status()
		follows := n.Consensus.Role == consensus.RoleFollower && n.Consensus.Leader != 0 && n.Consensus.Applied >= n.Consensus.Commit
		return Tokens{n.Serving || follows, r.Node.TokensLeft()}
	})
}
