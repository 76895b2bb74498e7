package client

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This file decides which connections a client keeps without a request: a spare while it is in use,
// and none once it is idle.
//
// A leader whose machine vanishes closes no connections, so acquires would wait there until its
// keep-alives are missed. But the other members announce its successor on all their connections. The
// spare is such a connection. It carries no requests, because its member would answer with a redirect
// and close it, until that member is presumed to lead.

// spareState is guarded by the pool's mu.
type spareState struct {
	dialAt time.Duration // when to dial the spare that is missing; 0 if that has not been decided
	last   *endpoint     // that was dialled for one; nil before the first
}

// tendSoon has ring called, after a change to the connections or the endpoints. The caller holds mu.
func (p *pool) tendSoon() {
	if len(p.conns) > 0 && !p.client.closing.Load() {
		now := p.client.now()
		p.client.alarms.set(&p.alarm, now, now)
	}
}

// ring closes idle connections, and dials a spare. Without connections the alarm is not set again,
// so that nothing keeps the Client from being collected.
func (p *pool) ring() {
	now := p.client.now()
	p.closeIdle(now)
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.conns) > 0 && !p.client.closing.Load() {
		p.client.alarms.set(&p.alarm, min(p.tendSpare(now), now+idleCheckEvery), now)
	}
}

func (p *pool) closeIdle(now time.Duration) {
	conns := p.openConns()
	if p.client.alarms.watchesLocks() || p.searchers.Load() > 0 || slices.ContainsFunc(conns, func(cn *conn) bool { return cn.isBusy(now) }) {
		p.mu.Lock()
		current := p.current.Load()
		if current == nil { // the search may want any of them, and a member's announcement
			conns = nil
		} else {
			spare := p.findSpare(current)
			conns = slices.DeleteFunc(conns, func(cn *conn) bool { return cn == current || cn == spare })
		}
		p.mu.Unlock()
	}
	for _, cn := range conns {
		cn.closeIfIdle(now)
	}
}

// tendSpare dials a spare if one is missing and due. It returns when to call it again. The caller holds mu.
func (p *pool) tendSpare(now time.Duration) (next time.Duration) {
	current := p.current.Load()
	if current == nil || !current.features.extended {
		return now + forever
	}
	others := p.otherMembers(current)
	if p.findSpare(current) != nil || slices.ContainsFunc(others, func(e *endpoint) bool { return len(e.dials) > 0 }) {
		p.spare.dialAt = 0
		return now + forever
	}
	if len(others) == 0 { // a server may grow into a cluster without breaking its connections
		p.lookUp(now, spareLookupEvery)
		return now + forever
	}
	if p.spare.dialAt == 0 {
		p.spare.dialAt = now + spareDelayMin + rand.N(spareDelayMax-spareDelayMin)
		if p.spare.last == nil {
			p.spare.dialAt = now + firstSpareDelay
		}
	}
	if now < p.spare.dialAt {
		return p.spare.dialAt
	}
	if readyAt := p.lookUp(now, lookupLife); now < readyAt { // an IP address may be somebody else's by now
		return readyAt
	}
	// A fleet spreads over the members, and a client passes over one that is down.
	turn := slices.Index(others, p.spare.last) + 1
	if turn == 0 {
		turn = rand.N(len(others))
	}
	p.spare = spareState{last: others[turn%len(others)]}
	p.startDial(p.spare.last)
	return now + forever
}

// otherMembers returns the endpoints of members other than that of current. The caller holds mu.
func (p *pool) otherMembers(current *conn) []*endpoint {
	leader := current.endpoint
	return slices.DeleteFunc(p.endpoints(), func(e *endpoint) bool {
		if len(p.servers) > 1 {
			return e.server == leader.server
		}
		return e.server == leader.server && !leader.isAnotherMachine(e) // one name may stand for all members
	})
}

// findSpare returns nil if there is none. The caller holds mu.
func (p *pool) findSpare(current *conn) *conn {
	for _, e := range p.otherMembers(current) {
		if cn := p.usableConn(e, 0); cn != nil {
			return cn
		}
	}
	return nil
}
