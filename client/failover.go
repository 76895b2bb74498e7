package client

import (
	"math/rand/v2"
	"slices"
	"time"

	"ticketing/internal/sleep"
)

// otherMembers returns nodes for the watch, which lead to members other than the presumed leader.
func (p *pool) otherMembers() (others []*node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, addr := range p.addrs {
		if addr != p.leaderAddr {
			others = append(others, &node{addr: addr})
		}
	}
	if len(others) > 0 {
		return others
	}
	// One name may stand for all members.
	leader := p.nodes[p.leaderAddr]
	for _, endpoint := range leader.endpoints {
		if isAnotherMachine(endpoint, leader.endpoint) {
			others = append(others, &node{addr: leader.addr, only: endpoint})
		}
	}
	return others
}

// isAnotherMachine compares two endpoints of one name. Its IPv4 and its IPv6 address normally
// belong to the same machine.
func isAnotherMachine(one, other string) bool { return one != other && isIPv6(one) == isIPv6(other) }

// hasAnotherMachine reports whether the endpoints of a name lead to a machine other than that of own.
func hasAnotherMachine(endpoints []string, own string) bool {
	return slices.ContainsFunc(endpoints, func(other string) bool { return isAnotherMachine(other, own) })
}

// awaitOtherMembers returns otherMembers as soon as there are any, or nil when the Client closes.
// A server may grow into a cluster without breaking its connections, so nothing else would look
// up its name again.
func (p *pool) awaitOtherMembers() []*node {
	for {
		if others := p.otherMembers(); len(others) > 0 {
			return others
		}
		select {
		case <-p.serversChanged:
		case <-time.After(watchLookupEvery):
			p.mu.Lock()
			p.startLookup(p.nodes[p.leaderAddr])
			p.mu.Unlock()
		case <-p.client.open.Done():
			return nil
		}
	}
}

// watch keeps an idle connection to a member other than the leader. A leader whose machine
// vanishes closes no connections, so acquires would wait there until its keep-alives are
// missed. But the other members announce its successor on all their connections. This one
// carries no requests, because the member would answer with a redirect and close it.
func (p *pool) watch() {
	ctx := p.client.open
	var current *conn
	for i, failures := rand.Uint(), 0; ; i++ {
		pause := watchDelay + backoff(failures)
		if current != nil && p.awaitUseless(current) == ErrAuth {
			current, pause = nil, watchAuthPause
		}
		if !sleep.For(ctx, pause) {
			return
		}
		if current != nil && !p.leads(current.node) && !isClosed(current.ended) {
			continue // its member was presumed to lead only for a moment, so it still serves
		}
		others := p.awaitOtherMembers()
		if others == nil {
			return
		}
		next, err := p.dial(ctx, others[i%uint(len(others))])
		if err != nil {
			failures++
			continue
		}
		p.mu.Lock()
		p.start(next)
		p.mu.Unlock()
		if current != nil {
			current.end(errRetired) // only now, so that no announcement is missed
		}
		current, failures = next, 0
	}
}

// awaitUseless waits for as long as cn can bring news of another leader. It returns nil when
// cn's own server becomes the presumed leader or the Client closes, and the cause when cn ends.
func (p *pool) awaitUseless(cn *conn) error {
	for !p.leads(cn.node) {
		select {
		case <-p.serversChanged:
		case <-cn.ended:
			return cn.cause
		case <-p.client.open.Done():
			return nil
		}
	}
	return nil
}

// leads reports whether n, one of otherMembers, has become the presumed leader.
func (p *pool) leads(n *node) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return n.addr == p.leaderAddr && (n.only == "" || n.only == p.nodes[n.addr].endpoint)
}

// followLeader handles the announcement that addr has become the leader. That need not be one
// of the Client's addresses: it may know the members by mapped ports, for example.
func (p *pool) followLeader(addr string) {
	p.mu.Lock()
	var n *node
	var endpoints []string
	if slices.Contains(p.addrs, addr) {
		n = p.nodes[addr]
		n.failures, endpoints = 0, n.endpoints
		if n.attempt != nil {
			n.attempt.skipBackoff()
		}
		p.setLeader(addr)
	}
	p.mu.Unlock()
	// Requests that wait at another server have to move. But the announcement may be out of
	// date, and leaving a live leader would cost them their positions in the queues. So that
	// server gets a probe, and its connection ends only if it redirects or does not answer.
	for _, cn := range p.openConns() {
		isNamed := cn.node == n && !hasAnotherMachine(endpoints, cn.endpoint)
		if !isNamed && cn.features.extended {
			cn.challenge(addr)
		}
	}
}
