package main

import (
	"context"
	"net"
	"time"

	"ticketing/admin"
	"ticketing/client/gateway"
	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/lock"
)

// HTTP calls sit out this much time without a leader, whichever is longer.
const (
	leaderTimeoutMin       = 3 * time.Second
	leaderTimeoutElections = 6
)

func (f *serveFlags) newGateway(p *resolvedConfig, src *source) *gateway.Gateway {
	members := []string{p.at.listen}
	if p.member != nil {
		members = nil
		for _, a := range p.member.clientAddresses() {
			members = append(members, a.Plain)
		}
	}
	return gateway.New(gateway.Config{
		Node: gatewayNode{src}, Members: members, LeaderTimeout: max(leaderTimeoutMin, leaderTimeoutElections*f.ElectionTimeout),
		Clients: p.clients, Hosts: append(p.httpHosts(), p.at.https), MaxWaiting: int(f.MaxHTTPWaiters),
		Log: src.log.Logger, Metrics: src.set,
	})
}

// gatewayNode is a source as a gateway.Node.
type gatewayNode struct{ *source }

func (n gatewayNode) State(ctx context.Context) (gateway.State, error) {
	l := n.running.Load()
	if l == nil {
		return gateway.State{}, errStarting
	}
	v, err := l.visit(ctx)
	if err == nil && v.rules.Active == 0 { // it takes a leader to apply the first entry
		err = errStarting
	}
	return gateway.State{Leader: v.node.Leader, Ready: n.readiness(&v.node) == nil, OldRules: v.rules.Active < lock.ExtendedVersion}, err
}

func (n gatewayNode) Dial(ctx context.Context, member int) (net.Conn, error) {
	l := n.running.Load()
	if l == nil {
		return nil, net.ErrClosed
	}
	return l.server.DialGateway(ctx, consensus.NodeID(member+1))
}

func (n gatewayNode) Locks(ctx context.Context, q admin.Query) ([]api.Lock, error) {
	return n.locks(ctx, q)
}

func (n gatewayNode) BorrowDescriptor() bool {
	l := n.running.Load()
	return l != nil && l.server.BorrowDescriptor()
}

func (n gatewayNode) ReturnDescriptor() {
	if l := n.running.Load(); l != nil {
		l.server.ReturnDescriptor()
	}
}
