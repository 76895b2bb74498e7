package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/admin"
	"ticketing/consensus"
	"ticketing/storage"
)

// lookInterval is how often this node is looked at while a change is waited for.
const lookInterval = 20 * time.Millisecond

var errOpen = errors.New("request submitted but not confirmed yet; check again")

// replace puts a store in a member's place: it proposes that, and waits until
// this node has applied it.
func (s *source) replace(ctx context.Context, node int, store string) error {
	l := s.live.Load()
	if l == nil {
		return errStarting
	}
	id, err := storage.ParseID(store)
	if err != nil {
		return &admin.RefusedError{Why: err}
	}
	if err := s.proposeReplace(ctx, l, consensus.NodeID(node), consensus.StoreID(id)); err != nil {
		return err
	}
	for {
		stores, err := l.stores(ctx)
		if err != nil {
			return err
		}
		if stores[node-1] == consensus.StoreID(id) {
			return nil
		}
		select {
		case <-ctx.Done():
			return errOpen
		case <-time.After(lookInterval):
		}
	}
}

func (s *source) proposeReplace(ctx context.Context, l *live, node consensus.NodeID, store consensus.StoreID) error {
	refused, err := onLoop(ctx, l, func() error {
		n := l.replica.node
		if leader := n.Status().Consensus.Leader; leader != s.member.self {
			return &admin.ElsewhereError{HTTP: s.member.httpOf(leader)}
		}
		if int(node) <= len(s.member.members) && n.Roster().Stores[node-1] == store {
			return nil // asked again
		}
		if _, err := n.Replace(node, store); err != nil {
			return &admin.RefusedError{Why: err}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return refused
}

// stores is the list of the members' stores as this node has applied it.
func (l *live) stores(ctx context.Context) ([]consensus.StoreID, error) {
	stores, err := onLoop(ctx, l, func() []consensus.StoreID {
		roster := l.replica.node.Roster()
		return append([]consensus.StoreID(nil), roster.Stores[:]...)
	})
	if err != nil {
		return nil, fmt.Errorf("event loop is not responding: %w", err)
	}
	return stores, nil
}

// httpOf is where a member's HTTP side is; empty if it has none.
func (m *membership) httpOf(n consensus.NodeID) string {
	if n == 0 {
		return ""
	}
	return m.members[n-1].http
}
