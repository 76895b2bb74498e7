package client

import (
	"math/rand/v2"
	"slices"

	"ticketing/internal/sleep"
)

// startWatch starts watch, if cn's cluster has use for it. The caller holds mu.
func (p *pool) startWatch(cn *conn) {
	// While cn is among conns its reader runs, so Close cannot have finished waiting for workers.
	if _, running := p.conns[cn]; running && cn.features.extended && len(p.addrs) > 1 {
		p.watching.Do(func() { p.client.workers.Go(p.watch) })
	}
}

// watch keeps an idle connection to a member other than the leader. A leader whose machine
// vanishes closes no connections, so acquires would wait there until its keep-alives are
// missed. But the other members announce its successor on all their connections. This one
// carries no requests, because the member would answer with a redirect and close it.
func (p *pool) watch() {
	ctx := p.client.open
	var current *conn
	for i, failures := rand.N(len(p.addresses())), 0; ; i++ {
		pause := watchDelay + backoff(failures)
		if current != nil && p.awaitUseless(current) == ErrAuth {
			current, pause = nil, watchAuthPause
		}
		if !sleep.For(ctx, pause) {
			return
		}
		leader, _ := p.leader()
		if current != nil && current.node.addr != leader && !isClosed(current.ended) {
			continue // its member was presumed to lead only for a moment, so it still serves
		}
		others := slices.DeleteFunc(slices.Clone(p.addresses()), func(addr string) bool { return addr == leader })
		if len(others) == 0 {
			failures++
			continue
		}
		next, err := p.dial(ctx, &node{addr: others[i%len(others)]})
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
	for leader, changed := p.leader(); leader != cn.node.addr; leader, changed = p.leader() {
		select {
		case <-changed:
		case <-cn.ended:
			return cn.cause
		case <-p.client.open.Done():
			return nil
		}
	}
	return nil
}

func (p *pool) leader() (addr string, changed <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leaderAddr, p.leaderChanged
}

// followLeader handles the announcement that addr has become the leader. That need not be one
// of the Client's addresses: it may know the members by mapped ports, for example.
func (p *pool) followLeader(addr string) {
	p.mu.Lock()
	var n *node
	if slices.Contains(p.addrs, addr) {
		n = p.nodes[addr]
		n.failures = 0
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
		if cn.node != n && cn.features.extended {
			cn.challenge(answerTimeMin)
		}
	}
}
