package loop

import (
	"iter"
	"math"
	"math/rand/v2"

	"ticketing/consensus"
	"ticketing/lock"
)

// Whose connection a newcomer may take when the server is full
//
//  1. One that is being turned away anyway, for its quota or a wrong secret.
//  2. One of a revoked secret.
//  3. One of another name, the largest first, that outweighs the newcomer's name.
//  4. One of another host of its own name, the largest first, that outweighs the newcomer's host.
//
// A newcomer that is beyond its own quota has only the first two. Each eviction of the last two kinds
// makes the shares more even, so clients that dial again at once cannot keep evicting each other.
//
// Only an idle connection is taken. The holder of a lock is idle between its renewals, but it would
// not get back in, and would lose the lock. So it comes after the others of all four kinds, and only if its
// name or host has more than half of all connections, and holderFactor times as many as the newcomer's.
// That gets others past a leak of locks and connections together, and gives a leak little of a large team.

// idleness orders connections by how well they can be spared, the lowest first. It is the time of the
// last answer, with the bit mayHoldLock, or one of the two values that follow.
type idleness = uint64

const (
	mayHoldLock idleness = 1 << 62
	// claimed: it was idle, and its loop is about to evict it. A request overwrites this, and so saves it.
	claimed idleness = math.MaxUint64 - 1
	notIdle idleness = math.MaxUint64
)

func idleSince(t consensus.MonotonicTime, mayHold bool) idleness {
	if mayHold {
		return idleness(t) | mayHoldLock
	}
	return idleness(t)
}

// evenShare is the most that another owner may keep against a newcomer whose own has that many. An only
// connection is never taken, because its client would come back and take the next.
func evenShare(own int) int { return max(2*own, 1) }

// victim is a seat as it was when it was chosen.
type victim struct {
	*seat
	was idleness
}

// claim reports false if the connection has been used since it was chosen.
func (v victim) claim() bool { return v.idle.CompareAndSwap(v.was, claimed) }

// mayLoseLock reports whether v seems to hold a lock that it could renew. A revoked secret can still do
// that on an open connection, unless there is a rights file.
func (o *owners) mayLoseLock(v victim) bool {
	return v.was&mayHoldLock != 0 && (!v.account.Revoked || o.auth.Rights == nil)
}

// mayHaveRoom reports whether some newcomer could evict a connection. If that is false, it can be
// rejected before its challenge. host is empty if a proxy has yet to name it.
func (o *owners) mayHaveRoom(host string) bool {
	o.lock()
	defer o.mu.Unlock()
	if o.auth.Rights != nil { // its name may be one that has no connections
		return o.surplus.count > 0 || o.revoked.count > 0 || o.admitted.largest().count > evenShare(0)
	}
	return o.hasCandidates(&seat{host: host, account: new(Account)})
}

// mayEvict reports whether there are connections that s could take if they were idle.
func (o *owners) mayEvict(s *seat) bool {
	o.lock()
	defer o.mu.Unlock()
	return o.hasCandidates(s)
}

func (o *owners) hasCandidates(s *seat) bool {
	for range o.candidates(s) {
		return true
	}
	return false
}

// candidates yields the hosts whose connections s may take, name by name, in the order above.
func (o *owners) candidates(s *seat) iter.Seq[[]*group] {
	return func(yield func([]*group) bool) {
		own, atQuota := o.admitted.child(s.account.Name), o.atQuota(s)
		lists := [][]*group{o.surplus.ranked, o.revoked.ranked}
		if !atQuota {
			lists = append(lists, o.admitted.above(evenShare(own.count)))
		}
		for _, names := range lists {
			for _, name := range names {
				if !yield(name.ranked) {
					return
				}
			}
		}
		if hosts := own.above(evenShare(own.child(s.host).count)); !atQuota && len(hosts) > 0 {
			yield(hosts)
		}
	}
}

// justifies reports whether s may take the place of v, as the shares are now.
func (o *owners) justifies(s *seat, v victim) bool {
	switch {
	case v.group == nil:
		return false
	case v.surplus, v.account.Revoked && !o.mayLoseLock(v):
		return true
	case o.atQuota(s):
		return false
	}
	theirs, own := v.group.parent, o.admitted.child(s.account.Name)
	if v.account.Name == s.account.Name {
		theirs, own = v.group, own.child(s.host)
	}
	if o.mayLoseLock(v) && (theirs.count <= holderFactor*own.count || 2*theirs.count <= o.admitted.count+o.revoked.count) {
		return false
	}
	return theirs.count > evenShare(own.count)
}

// claim chooses the connection that s is to replace. bound reports whether a lock would end with a
// connection. A connection gets no lock without a request, so that answer holds while the claim does.
func (o *owners) claim(s *seat, bound func(lock.Conn) bool) (v victim, ok bool) {
	o.lock()
	defer o.mu.Unlock()
	if s.gone {
		return v, false
	}
	var holder victim
	for hosts := range o.candidates(s) {
		switch v, ok = idlest(hosts, bound); {
		case !ok || !o.justifies(s, v):
		case o.mayLoseLock(v):
			holder = v
		case v.claim():
			return v, true
		}
	}
	return holder, holder.seat != nil && holder.claim()
}

// claimSurplus chooses the surplus connection that must go because the name of s has too many.
func (o *owners) claimSurplus(s *seat) (v victim, ok bool) {
	o.lock()
	defer o.mu.Unlock()
	name := o.surplus.child(s.account.Name)
	if name.count <= surplusMax {
		return v, false
	}
	v, ok = idlest(name.ranked, func(lock.Conn) bool { return false }) // a grant would have promoted it
	return v, ok && v.claim()
}

// idlest returns the connection that has been idle longest, of the first host that has one without a
// lock, or else of the first that has any. It looks only at samples, because the sequencer waits for it.
func idlest(hosts []*group, bound func(lock.Conn) bool) (best victim, ok bool) {
	best.was = claimed
	offset, seen := 0, 0
	for i := 0; i < len(hosts) && seen < seatsSampled && best.was >= mayHoldLock; i++ {
		host := hosts[i]
		if others := len(hosts) - hostsInOrder; i >= hostsInOrder { // busy hosts must not hide the rest for ever
			if i == hostsInOrder {
				offset = rand.IntN(others)
			}
			host = hosts[hostsInOrder+(i+offset)%others]
		}
		left, takesHolders := seatsSampledPerHost, best.seat == nil
		for s := range host.seats { // from a random start
			if idle := s.idle.Load(); idle < best.was && (takesHolders || idle < mayHoldLock) && !bound(s.id) {
				best = victim{s, idle}
			}
			if seen, left = seen+1, left-1; left == 0 {
				break
			}
		}
	}
	return best, best.seat != nil
}

// eviction is what the log says about one.
type eviction struct {
	Account        // of the victim
	surplus   bool // it was being turned away anyway
	nameConns int  // how many its name had
	hostConns int
	by        string // the newcomer's name
}

// replace gives s the place of v, if the shares still justify that. Other newcomers may have changed them
// since the claim.
func (o *owners) replace(s *seat, v victim) (e eviction, ok bool) {
	o.lock()
	defer o.mu.Unlock()
	if s.gone || !o.justifies(s, v) {
		return e, false
	}
	e = eviction{*v.account, v.surplus, v.group.parent.count, v.group.count, s.account.Name}
	o.unfile(v.seat)
	o.fileNew(s)
	return e, true
}

// largest returns the name with the most connections, and its host with the most.
func (o *owners) largest() (name, host string, nameConns, hostConns int) {
	o.lock()
	defer o.mu.Unlock()
	g := o.admitted.largest()
	return g.key, g.largest().key, g.count, g.largest().count
}

func (o *owners) nameOf(s *seat) string {
	o.lock()
	defer o.mu.Unlock()
	return s.account.Name
}
