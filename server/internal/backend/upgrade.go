package backend

import (
	"context"

	"ticketing/lock"
	"ticketing/node"
)

// upgrade activates the newest rules without delay.
func (b *Backend) upgrade(ctx context.Context) error {
	return b.change(ctx, func(n *node.Node) error {
		if !n.Serving() {
			return b.notServing(n)
		}
		return refusal(n.Upgrade())
	}, func(n *node.Node) bool { return n.Rules().Active == lock.Version })
}
