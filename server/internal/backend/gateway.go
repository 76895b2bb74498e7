package backend

import (
	"context"
	"net"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/server/internal/gateway"
)

// This file makes a Backend a gateway.Node.

// State returns what the node knows of its cluster.
func (b *Backend) State(ctx context.Context) (gateway.State, error) {
	v, err := b.snapshot(ctx)
	if err == nil && v.rules.Active == 0 { // it takes a leader to apply the first entry
		err = errStarting
	}
	return gateway.State{
		Leader: v.node.Leader, Ready: b.readiness(&v.node) == nil,
		Extended: v.rules.Active >= lock.ExtendedVersion, Detailed: v.rules.Active >= lock.ReleaseLaterVersion,
	}, err
}

// tokensPerCall bounds the work for a caller that has given many acquires the same ID.
const tokensPerCall = 16

// TokensOf returns the tokens with which these calls hold key, by this node's copy of the table.
func (b *Backend) TokensOf(ctx context.Context, key string, calls []gateway.CallID) ([]uint64, error) {
	return onLoop(ctx, b, func(r *Replica) (tokens []uint64) {
		for _, call := range calls {
			tokens = r.Node.Table().AppendCallTokens(tokens, []byte(key), call, tokensPerCall)
		}
		return tokens
	})
}

// Dial connects the gateway to the member with this index.
func (b *Backend) Dial(ctx context.Context, member int) (net.Conn, error) {
	r, err := b.replica()
	if err != nil {
		return nil, net.ErrClosed
	}
	return r.Loop.DialGateway(ctx, consensus.NodeID(member+1))
}

// BorrowDescriptor takes a file descriptor from those of the lock clients, if one is left.
func (b *Backend) BorrowDescriptor() bool {
	r, err := b.replica()
	return err == nil && r.Loop.BorrowDescriptor()
}

// ReturnDescriptor undoes a successful BorrowDescriptor.
func (b *Backend) ReturnDescriptor() {
	if r, err := b.replica(); err == nil {
		r.Loop.ReturnDescriptor()
	}
}
