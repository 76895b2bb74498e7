package backend

import (
	"context"
	"errors"

	"ticketing/node"
)

// serving returns nil if this node is ready and answers lock requests itself, or the reason why not.
// Balancers ask several times a second, so it copies no more of the node's state than it needs.
func (b *Backend) serving(ctx context.Context) error {
	if err := b.store().fault(); err != nil {
		return err
	}
	n, err := onLoop(ctx, b, func(r *Replica) node.Status { return r.Node.Status() })
	if err != nil {
		return err
	}
	if err := b.readiness(&n); err != nil || n.Serving {
		return err
	}
	return errors.New("another member leads")
}
