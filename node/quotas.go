package node

import (
	"cmp"
	"math"

	"ticketing/internal/quota"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// The lock table cannot enforce quotas. All members must apply the log alike, but they may have different rights files,
// and older versions have no quotas. So the leader answers "busy" just before an acquire would get its place in
// the log, and the table never sees that acquire.
//
// The leader compares the quota with the table's counts, which lack the acquires that are not applied yet. Those
// acquires may exceed the quota by overshootKeys. Beyond that, the tenant's commands wait until an entry is applied and
// the counts are newer. The retry of an accepted acquire is never refused, and nor is a holder that enters again
// or takes the position of its own waiter.

// Quotas has the quota of each tenant. It must not be modified: a reload makes a new map.
type Quotas map[string]quota.Quota

// QuotaRefusals counts the acquires that were refused for each of a tenant's quotas.
type QuotaRefusals struct{ Keys, Waiters, Connections uint64 }

// quotas counts refusals, and tracks the unapplied acquires of the tenants that have a quota.
type quotas struct {
	refusals  map[string]QuotaRefusals // by tenant
	unapplied []unappliedKey           // in the order of the log
	byTenant  map[string]unappliedCount
	lastEnd   map[string]uint64 // for each key in unapplied, the highest unappliedKey.end
}

// unappliedKey is a key of an acquire that has its place in the log, but is not applied yet.
type unappliedKey struct {
	key, tenant string
	mayWait     bool   // the acquire may become a waiter
	end         uint64 // the value of pending.added just after the acquire was added
}

// unappliedCount says how many keys a tenant has in quotas.unapplied, and how many of those may become waiters.
type unappliedCount struct{ keys, waiters int }

func newQuotas() quotas {
	return quotas{refusals: map[string]QuotaRefusals{}, byTenant: map[string]unappliedCount{}, lastEnd: map[string]uint64{}}
}

// QuotaRefusals returns how many acquires of a tenant this node has refused since it started.
func (n *Node) QuotaRefusals(name string) QuotaRefusals { return n.quotas.refusals[name] }

// place gives commands their place in the log, except for the acquires beyond a quota. If an acquire cannot be judged until
// another entry has been applied, place stops there, and returns that acquire and the commands behind it.
func (n *Node) place(b *exchange.Batch, commands []byte) (rest []byte) {
	if n.cfg.Quotas != nil {
		if q := n.cfg.Quotas()[b.Name]; q != (quota.Quota{}) {
			return n.placeWithinQuota(b, q, commands)
		}
	}
	n.pending.addRun(commands, b.Inspects)
	return nil
}

// allowance is what a tenant's quota leaves it, by the table's counts. The numbers are negative if it is exceeded.
type allowance struct {
	keys, waiters int
	surplus       bool // the connection is beyond the quota of connections
}

func (n *Node) placeWithinQuota(b *exchange.Batch, q quota.Quota, commands []byte) (rest []byte) {
	used := n.table.UsageOf(b.Name)
	left := allowance{
		keys:    cmp.Or(q.Keys, math.MaxInt) - used.Holds - used.Waiters,
		waiters: cmp.Or(q.Waiters, math.MaxInt) - used.Waiters,
		surplus: q.Connections > 0 && b.Surplus,
	}
	rest = commands
	for r, command := range lock.Commands(commands) {
		if !r.Acquires {
			n.pending.addRun(command, b.Inspects)
		} else if !n.judgeAcquire(b.Name, left, r, command) {
			return rest
		}
		rest = rest[len(command):]
	}
	return nil
}

// judgeAcquire gives an acquire its place in the log, or refuses it. If it cannot tell which until another entry has been
// applied, it does neither, and returns false.
func (n *Node) judgeAcquire(tenant string, left allowance, r *lock.Sent, command []byte) (judged bool) {
	if n.lead.phase != termInEffect {
		return false // a new leader's table may lack the waiter that r repeats
	}
	qs := &n.quotas
	unapplied := qs.byTenant[tenant]
	wanted := qs.wanted(r)
	mayFollowOwn := wanted && unapplied.keys > 0 // an acquire of this tenant for one of its keys may be unapplied
	isPool := r.Takes() < r.Keys
	// Behind a release, several pools that look like repeats of one grant could each take other keys.
	repeats := n.table.Repeats(r) || n.table.RepeatsHolder(r) && !(isPool && mayFollowOwn)

	refusals := qs.refusals[tenant]
	var exceeded *uint64 // the counter of the quota that r exceeds, if any
	switch {
	case repeats:
	case left.surplus:
		exceeded = &refusals.Connections
	case r.Takes() > left.keys, r.Keys > left.keys && n.table.WouldWait(r, wanted): // a waiter counts for all that it names
		exceeded = &refusals.Keys
	case r.Keys > left.waiters && n.table.WouldWait(r, wanted):
		exceeded = &refusals.Waiters
	}
	if exceeded != nil {
		if mayFollowOwn && (r.Try > 0 || r.HasHolderID()) {
			return false // r may repeat an acquire that the table has yet to see
		}
		*exceeded++
		qs.refusals[tenant] = refusals
		n.answerUnlogged(r, lock.Busy)
		return true
	}

	overshoot := cmp.Or(n.cfg.OvershootKeys, overshootKeys)
	if unapplied.keys > 0 && unapplied.keys+r.Keys-overshoot > max(0, left.keys) {
		return false
	}
	// Only an acquire that may add a waiter counts against their quota. If single tries and acquires of free keys
	// did, a tenant with a small quota could make only about overshootKeys of them in each commit. A repeat of the
	// older kind counts, because any number of acquires with one owner may look like the repeat of one waiter.
	replacesItself := repeats && r.Repeatable
	mayWait := !replacesItself && n.table.MayWait(r) && (wanted || n.table.WouldWait(r, false))
	room := left.waiters
	if repeats {
		room = max(0, room) // all waiters repeat at once after a break, and must not need a commit each
	}
	if mayWait && unapplied.keys > 0 && unapplied.waiters+r.Keys-overshoot > room {
		return false
	}
	n.pending.add(command)
	for i := range r.Keys {
		qs.add(unappliedKey{key: string(r.Key(i)), tenant: tenant, mayWait: mayWait, end: n.pending.added})
	}
	return true
}

// wanted reports whether r has a key in common with an acquire that is not applied yet.
func (qs *quotas) wanted(r *lock.Sent) bool {
	for i := range r.Keys {
		if qs.lastEnd[string(r.Key(i))] > 0 {
			return true
		}
	}
	return false
}

func (qs *quotas) add(u unappliedKey) {
	qs.unapplied = append(qs.unapplied, u)
	qs.lastEnd[u.key] = u.end
	qs.count(u, 1)
}

// forget drops the acquires that have been applied or given up. settled is the value of pending.settled.
func (qs *quotas) forget(settled uint64) {
	for ; len(qs.unapplied) > 0 && qs.unapplied[0].end <= settled; qs.unapplied = qs.unapplied[1:] {
		u := qs.unapplied[0]
		qs.count(u, -1)
		if qs.lastEnd[u.key] == u.end {
			delete(qs.lastEnd, u.key)
		}
	}
}

// count changes the counts of u's tenant by step, which is 1 or -1.
func (qs *quotas) count(u unappliedKey, step int) {
	count := qs.byTenant[u.tenant]
	count.keys += step
	if u.mayWait {
		count.waiters += step
	}
	qs.byTenant[u.tenant] = count
}
