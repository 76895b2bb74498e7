package admission

import (
	"cmp"

	"ticketing/consensus"
)

// A server has a fixed number of slots for connections. When all are taken, two rules apply:
//
//  1. A newcomer may evict an idle connection of another name (of a secret) if that name has over twice as many
//     connections as the newcomer's. Within its own name, hosts are compared in the same way. The victim is the longest
//     idle connection of the name, and then the host, with the most connections. Connections with a wrong or revoked
//     secret, or beyond their quota, are evicted before all others, and by any newcomer.
//  2. Otherwise a newcomer that says it holds a lock enters a small reserve. Once it has a lease there, it may evict
//     anybody's idle connection.
//
// A connection is idle if its IdleAt has come, and closing it would release no lock.

const (
	overQuotaMax = 64   // bounds the idle connections that a name has beyond its quota
	sampleMax    = 1024 // bounds the connections that one search looks at, because the sequencer waits for it
)

// Victim is a connection that was idle when it was chosen. It must be passed to Evict.
type Victim struct {
	*Conn
	For                  *Conn // the newcomer that gets its slot; nil for a victim of Excess
	Account              Account
	Unwanted             bool // it is beyond its quota or has a wrong secret, so it would be closed anyway
	NameConns, HostConns int  // how many its name and its host had
	idleAt               uint64
}

// FairShare is how many connections another name or host may keep. own is how many the newcomer's name or host has.
// Without the factor of two, clients with about as many connections would evict each other each time they dial again.
func FairShare(own int) int { return max(2*own, 1) }

// compare returns how many connections the name of v has, and how many the name of n has. If they have the same name,
// it compares their hosts instead. It counts only connections in the class of v.
func (r *Registry) compare(v, n *Conn) (theirs, own int) {
	if v.name == n.account.Name {
		return r.counts[v.owner], r.counts[owner{v.class, v.name, n.host}]
	}
	return r.counts[owner{v.class, v.name, all}], r.counts[owner{v.class, n.account.Name, all}]
}

// mayEnterReserve applies rule 2, with one exception for the third-party clients, which cannot ask for the reserve.
// Holders must not crowd them out. So if another name or host has over half of the slots, and over ten times as many
// as the newcomer's, the newcomer may enter while the reserve is less than half full.
func (r *Registry) mayEnterReserve(n *Conn) bool {
	used := r.counts[owner{reserved, all, all}]
	if n.AsksForReserve {
		return used < r.Reserve
	} else if r.atQuota(n.account) || used >= r.Reserve/2 {
		return false
	}
	for v := range r.sample {
		theirs, own := r.compare(v, n)
		if v.class == admitted && v.IdleAt.Load() != InUse && theirs > max(r.counts[owner{admitted, all, all}]/2, 10*own) {
			return true
		}
	}
	return false
}

// mayEvict reports whether the newcomer n may take the slot of v. It does not check that v is idle.
func (r *Registry) mayEvict(n, v *Conn) bool {
	if v.class != admitted {
		return v.class == unwanted || v.class == revoked
	}
	theirs, own := r.compare(v, n)
	return n.HasLease || !r.atQuota(n.account) && theirs > FairShare(own)
}

// sample yields all connections, or on a large server every nth. Raising r.searches selects the next sample.
func (r *Registry) sample(yield func(*Conn) bool) {
	step := len(r.conns)/sampleMax + 1
	for i := r.searches % step; i < len(r.conns); i += step {
		if !yield(r.conns[i]) {
			return
		}
	}
}

// choose returns the idle and eligible connection that rule 1 evicts first, or a Victim with a nil Conn.
func (r *Registry) choose(n *Conn, now consensus.MonotonicTime, eligible func(*Conn) bool) (best Victim) {
	for c := range r.sample {
		idleAt := c.IdleAt.Load()
		if idleAt == InUse || idleAt > uint64(now) || c.inHandOver || !eligible(c) {
			continue
		}
		v := Victim{c, n, *c.account, c.class == unwanted, r.counts[owner{c.class, c.name, all}], r.counts[c.owner], idleAt}
		if best.Conn == nil || cmp.Or(cmp.Compare(v.class, best.class), best.NameConns-v.NameConns,
			best.HostConns-v.HostConns, cmp.Compare(v.idleAt, best.idleAt)) < 0 {
			best = v
		}
	}
	r.searches++
	if best.Conn != nil {
		best.inHandOver = true
	}
	return best
}

// HasChance reports whether a newcomer with that name and host could evict a connection if all were idle.
func (r *Registry) HasChance(name, host string) bool {
	r.lock()
	defer r.mu.Unlock()
	n := &Conn{owner: owner{host: host}, account: &Account{Name: name}}
	for v := range r.sample {
		if r.mayEvict(n, v) {
			return true // r.searches stays, so that Place looks at the same sample
		}
	}
	r.searches++
	return false
}

// Place chooses the connection that the newcomer n is to replace at a full server. If there is none, it lets n into
// the reserve if it may, and reports whether n is there.
func (r *Registry) Place(n *Conn, now consensus.MonotonicTime, hasBoundLock func(*Conn) bool) (v Victim, inReserve bool) {
	r.lock()
	defer r.mu.Unlock()
	v = r.choose(n, now, func(c *Conn) bool { return r.mayEvict(n, c) && !hasBoundLock(c) })
	if v.Conn == nil && !n.closed && r.mayEnterReserve(n) {
		r.move(n, reserved)
	}
	return v, n.class == reserved
}

// Excess chooses a connection to close if the name of c has more than overQuotaMax connections beyond its quota.
func (r *Registry) Excess(c *Conn, now consensus.MonotonicTime) Victim {
	r.lock()
	defer r.mu.Unlock()
	if r.counts[owner{unwanted, c.name, all}] <= overQuotaMax {
		return Victim{}
	}
	return r.choose(nil, now, func(v *Conn) bool { return v.class == unwanted && v.name == c.name })
}

// Evict stops counting v, and gives its slot to v.For if that is set. The caller must then close v. Evict reports false,
// and v stays, if v has been used since it was chosen, the newcomer has closed, or the counts no longer allow the eviction.
func (r *Registry) Evict(v Victim) bool {
	r.lock()
	defer r.mu.Unlock()
	v.inHandOver = false
	allowed := v.For == nil && v.class == unwanted || v.For != nil && !v.For.closed && r.mayEvict(v.For, v.Conn)
	if !allowed || v.IdleAt.Load() != v.idleAt {
		return false
	}
	r.move(v.Conn, unlisted)
	if v.For != nil {
		r.add(v.For, v.For.HasLease)
		v.For.inHandOver = true
	}
	return true
}
