package transport

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"ticketing/internal/dial"
	"ticketing/internal/sleep"
	"ticketing/node"
	"ticketing/proto/peer"
)

// A member that restarts with another IP address, as a pod does, can't be dialled by its
// name for as long as the old address is cached. It is then dialled at the address from
// which it connects. That is the only way for a copy of its store to be dialled too, and
// a copy that is dialled counts as the member. So a member that is listed by its IP
// address has no fallback, and a process that was turned away is never dialled.

// dialMember connects to a member as self, at its listed address or else at its fallback.
func (t *Transport) dialMember(ctx context.Context, r *route, self peer.Identity) (*outgoing, error) {
	// Whoever accepts a connection at a fresh address is what the name means, even if the handshake then fails.
	// A stale address may have been given to somebody else.
	nameHasAnswered := false
	o, err := dial.Reach(ctx, t.names, r.address, t.limits.Handshake, func(ctx context.Context, a dial.Answer) (*outgoing, error) {
		nc, err := dialAny(ctx, a.Endpoints, t.limits.Handshake)
		if err != nil {
			return nil, fmt.Errorf("peer unreachable: %w", err)
		}
		nameHasAnswered = !a.Stale
		return t.greet(ctx, nc, r, r.address, self)
	})
	// Members on one machine have the same source address, so a fallback that is in the
	// member list may belong to another member.
	from, _ := r.fallback.Load().(string)
	if err == nil || nameHasAnswered || from == "" || t.dials(from) {
		return o, err
	}
	nc, fallbackErr := dialTCP(ctx, from, t.limits.Handshake)
	if fallbackErr != nil {
		return nil, err
	}
	return t.greet(ctx, nc, r, from, self)
}

// endFallback waits until the member's name leads to the address where o is connected, and from then on
// counts o as a connection to the listed address. A connection that works is never dialled again, so
// one failed lookup would otherwise keep a learner from its vote for good. Only a fresh answer counts, so lookup
// must remember none.
func (t *Transport) endFallback(ctx context.Context, lookup dial.Lookup, m *member, r *route, o *outgoing) {
	fallback := o.address // nobody else changes it
	for sleep.For(ctx, t.limits.RetryMax) {
		if endpoints, _ := dial.Resolve(ctx, lookup, r.address); slices.Contains(endpoints, fallback) {
			t.inRound(func() {
				if m.out == o {
					o.address = r.address
					t.driver.Sequencer.PeerConnected(m.id, node.Dialled{Address: r.address})
				}
			})
			return
		}
	}
}

// dials reports whether address is that of some member. Any goroutine.
func (t *Transport) dials(address string) bool {
	return slices.ContainsFunc(t.members[:], func(m *member) bool {
		r := m.route.Load()
		return r != nil && r.address == address
	})
}

// updateFallback follows a change among the connections from m.
func (m *member) updateFallback() {
	r := m.route.Load()
	if r == nil {
		return
	}
	name, port, _ := net.SplitHostPort(r.address)
	if _, err := netip.ParseAddr(name); err == nil {
		return
	}
	fallback := ""
	for _, c := range m.in {
		if c.hello.Node != 0 && !c.rejected && !slices.Contains(m.copies, c.hello.Self.Process) {
			host, _, _ := net.SplitHostPort(c.remote)
			fallback = net.JoinHostPort(host, port)
		}
	}
	if r.fallback.Swap(fallback) != fallback && fallback != "" {
		r.signalReconnect()
	}
}
