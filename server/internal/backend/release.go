package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

const forcedRelease = "forced release"

// release takes a key from its holder. It writes the audit line off the event loop,
// then proposes the release of that very token and waits until it is applied.
func (b *Backend) release(ctx context.Context, r admin.Release) error {
	var h lock.LockInfo
	refused, err := onLoop(ctx, b, func(replica *Replica) (err error) {
		h, err = b.checkRelease(replica.Node, r)
		return err
	})
	if err := cmp.Or(err, refused); err != nil {
		return err
	}
	if !r.MayEnd(h.Keys, h.SecretName) {
		return admin.ErrForeignSet
	}
	attrs := []any{"key", r.Key, "token", h.Token, "owner", h.Owner, "waiters", h.Waiters, "by", r.By,
		"note", h.Note, "address", h.Address, "name", h.SecretName}
	if r.Caller != nil {
		attrs = append(attrs, "by_name", r.Caller.Name)
	}
	if err := b.cfg.Log.Audit(forcedRelease, attrs...); err != nil {
		return err
	}
	refused, err = onLoop(ctx, b, func(replica *Replica) error { return replica.Node.ForceRelease(r.Key, h.Token) })
	if refused != nil {
		b.cfg.Log.Retract(forcedRelease, refused, attrs...)
		return refused
	}
	released := func(n *node.Node) bool {
		_, held := n.FindToken(r.Key, h.Token)
		return !held
	}
	if err != nil || b.await(ctx, released) != nil {
		b.cfg.Log.Amend("outcome of forced release is unknown", attrs...)
		return errUnconfirmed
	}
	return nil
}

// checkRelease returns the lock that r would release. It runs on the event loop.
func (b *Backend) checkRelease(n *node.Node, r admin.Release) (lock.LockInfo, error) {
	if !n.Serving() {
		return lock.LockInfo{}, b.notServing(n)
	}
	if h, held := n.FindToken(r.Key, r.Token); held {
		return h, nil
	}
	h, held := n.Find(r.Key)
	switch {
	case !held:
		return h, &admin.ConflictError{Why: fmt.Errorf("%q is not held", r.Key)}
	case h.Holders > 1 && r.Token != 0:
		return h, &admin.ConflictError{Why: fmt.Errorf("%q is not held with token %d any more, but has %d other holders", r.Key, r.Token, h.Holders)}
	case h.Holders > 1:
		return h, &admin.ConflictError{Why: fmt.Errorf("%q has %d holders: give the token of one of them", r.Key, h.Holders)}
	case r.Token != 0:
		return h, &admin.ConflictError{Why: fmt.Errorf("%q is now held with a different token (%d)", r.Key, h.Token)}
	}
	return h, nil
}

// notServing names the leader, or the reason why there is none.
func (b *Backend) notServing(n *node.Node) error {
	if b.cfg.Member == nil {
		return errors.New("the server is starting or stopping")
	}
	return cmp.Or(b.otherLeader(n), errors.New("leader has lost contact with a majority, or is starting or shutting down"))
}
