package backend

import (
	"cmp"
	"context"
	"errors"
	"time"

	"ticketing/internal/sleep"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// pollInterval is how often a pending change is checked.
const pollInterval = 20 * time.Millisecond

var errUnconfirmed = errors.New("request submitted but not confirmed yet; check again")

// change makes an operator's change through the log: it calls propose, then waits
// until this node has applied it. Both functions run on the event loop.
func (b *Backend) change(ctx context.Context, propose func(*node.Node) error, applied func(*node.Node) bool) error {
	refused, err := onLoop(ctx, b, func(r *Replica) error { return propose(r.Node) })
	if err := cmp.Or(err, refused); err != nil {
		return err
	}
	return b.await(ctx, applied)
}

// await waits until applied, which runs on the event loop, reports true.
func (b *Backend) await(ctx context.Context, applied func(*node.Node) bool) error {
	for {
		done, err := onLoop(ctx, b, func(r *Replica) bool { return applied(r.Node) })
		if done || err != nil && ctx.Err() == nil {
			return err
		}
		if !sleep.For(ctx, pollInterval) {
			return errUnconfirmed
		}
	}
}

// refusal marks an error, if there is one, as the reason why nothing was changed.
func refusal(err error) error {
	if err == nil {
		return nil
	}
	return &admin.ConflictError{Why: err}
}
