package backend

import (
	"context"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/server/internal/admin"
	"ticketing/storage"
)

// replace puts a new store in a member's place.
func (b *Backend) replace(ctx context.Context, r admin.Replacement) error {
	id, err := storage.ParseID(r.Store)
	if err != nil {
		return refusal(err)
	}
	store := consensus.StoreID(id)
	done := func(n *node.Node) bool {
		return r.Node <= len(b.cfg.Member.Members) && n.Membership().Stores[r.Node-1] == store
	}
	return b.change(ctx, func(n *node.Node) error {
		if leader := n.Status().Consensus.Leader; leader != b.cfg.Member.Self {
			return &admin.NotLeaderError{HTTP: b.cfg.Member.HTTPOf(leader)}
		}
		if done(n) {
			return nil // asked again
		}
		_, err := n.Replace(consensus.NodeID(r.Node), store, r.Force)
		return refusal(err)
	}, done)
}
