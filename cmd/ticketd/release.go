package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/admin"
	"ticketing/lock"
	"ticketing/node"
)

// release releases a key in its holder's place: it proposes that, and waits until
// this node has applied it. Each proposal is a line in the log before it can take
// effect.
func (s *source) release(ctx context.Context, r admin.Release) error {
	l := s.live.Load()
	if l == nil {
		return errStarting
	}
	h, err := s.proposeRelease(ctx, l, &r)
	if err != nil {
		return err
	}
	for {
		now, held, err := l.find(ctx, r.Key)
		if err == nil && (!held || now.Token != h.Token) {
			return nil
		}
		if err != nil && ctx.Err() == nil {
			return err
		}
		select {
		case <-ctx.Done():
			s.log.Warn("outcome of forced release is unknown", "key", r.Key, "token", h.Token)
			return errOpen
		case <-time.After(lookInterval):
		}
	}
}

// proposeRelease returns whose the key was.
func (s *source) proposeRelease(ctx context.Context, l *live, r *admin.Release) (lock.Held, error) {
	type proposal struct {
		held lock.Held
		err  error
	}
	p, err := onLoop(ctx, l, func() proposal {
		h, err := s.forceRelease(l.replica.node, r)
		return proposal{h, err}
	})
	if err != nil {
		return lock.Held{}, err
	}
	return p.held, p.err
}

// forceRelease is the part that runs on the loop.
func (s *source) forceRelease(n *node.Node, r *admin.Release) (lock.Held, error) {
	if !n.Serving() {
		return lock.Held{}, s.notServing(n)
	}
	h, held := n.Find(r.Key)
	switch {
	case !held:
		return h, &admin.RefusedError{Why: fmt.Errorf("%q is not held", r.Key)}
	case r.Token != 0 && r.Token != h.Token:
		return h, &admin.RefusedError{Why: fmt.Errorf("%q is now held with a different token (%d)", r.Key, h.Token)}
	}
	s.log.Warn("forced release", "key", r.Key, "token", h.Token, "owner", h.Owner, "waiters", h.Waiters, "by", r.By)
	return h, n.ForceRelease(r.Key, h.Token)
}

// notServing says whom to ask instead.
func (s *source) notServing(n *node.Node) error {
	if s.member == nil {
		return errors.New("the server is starting or stopping")
	}
	if leader := n.Status().Consensus.Leader; leader != s.member.self {
		return &admin.ElsewhereError{HTTP: s.member.httpOf(leader)}
	}
	return errors.New("leader has lost contact with a majority or is shutting down")
}

// find returns whose a key is, as this node has applied the log.
func (l *live) find(ctx context.Context, key string) (lock.Held, bool, error) {
	type found struct {
		lock.Held
		held bool
	}
	f, err := onLoop(ctx, l, func() found {
		h, held := l.replica.node.Find(key)
		return found{h, held}
	})
	return f.Held, f.held, err
}
