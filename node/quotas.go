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
// the counts are newer. The retry of an accepted acquire is never refused.

// Quotas has the quota of each tenant. It must not be modified: a reload makes a new map.
type Quotas map[string]quota.Quota

// QuotaRefusals counts the acquires that were refused for each of a tenant's quotas.
type QuotaRefusals struct{ Keys, Waiters, Connections uint64 }

// quotas counts refusals, and tracks the unapplied acquires of the tenants that have a quota.
type quotas struct {
	refusals  map[string]QuotaRefusals // by tenant
	unapplied []unappliedKey           // in the order of the log
	byTenant  map[string]int           // how many keys each tenant has in unapplied
	lastEnd   map[string]uint64        // for each key in unapplied, the highest unappliedKey.end
}

// unappliedKey is a key of an acquire that has its place in the log, but is not applied yet.
type unappliedKey struct {
	key, tenant string
	end         uint64 // the value of pending.added just after the acquire was added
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

func (n *Node) placeWithinQuota(b *exchange.Batch, q quota.Quota, commands []byte) (rest []byte) {
	qs, used, refusals := &n.quotas, n.table.UsageOf(b.Name), n.QuotaRefusals(b.Name)
	keysLeft, waitersLeft := cmp.Or(q.Keys, math.MaxInt)-used.Holds-used.Waiters, cmp.Or(q.Waiters, math.MaxInt)-used.Waiters
	overshoot := cmp.Or(n.cfg.OvershootKeys, overshootKeys)
	rest = commands
	for r, command := range lock.Commands(commands) {
		var exceeded *uint64 // the counter of the quota that r exceeds, if any
		repeats, unapplied := r.Acquires && n.table.Repeats(r), qs.byTenant[b.Name]
		switch {
		case !r.Acquires || repeats:
		case q.Connections > 0 && b.Surplus:
			exceeded = &refusals.Connections
		case r.Keys > keysLeft:
			exceeded = &refusals.Keys
		case r.Keys > waitersLeft && n.table.WouldWait(r, qs.wanted(r)):
			exceeded = &refusals.Waiters
		}
		switch {
		case !r.Acquires:
			n.pending.addRun(command, b.Inspects)
		case n.lead.phase != termInEffect:
			return rest // a new leader's table may lack the waiter that r repeats
		case exceeded != nil && r.Try > 0 && unapplied > 0 && qs.wanted(r):
			return rest // r may repeat an acquire that the table has yet to see
		case exceeded != nil:
			*exceeded++
			qs.refusals[b.Name] = refusals
			n.answerUnlogged(r, lock.Busy)
		case unapplied+r.Keys-overshoot > max(0, min(keysLeft, waitersLeft)):
			return rest
		case unapplied > 0 && unapplied+r.Keys-overshoot > waitersLeft && !repeats && n.table.MayWait(r) && qs.wanted(r):
			return rest // r may have to wait behind an unapplied acquire, and then exceed even the overshoot
		default:
			n.pending.add(command)
			qs.byTenant[b.Name] += r.Keys
			for i := range r.Keys {
				u := unappliedKey{string(r.Key(i)), b.Name, n.pending.added}
				qs.unapplied, qs.lastEnd[u.key] = append(qs.unapplied, u), u.end
			}
		}
		rest = rest[len(command):]
	}
	return nil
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

// forget drops the acquires that have been applied or given up. settled is the value of pending.settled.
func (qs *quotas) forget(settled uint64) {
	for ; len(qs.unapplied) > 0 && qs.unapplied[0].end <= settled; qs.unapplied = qs.unapplied[1:] {
		u := qs.unapplied[0]
		qs.byTenant[u.tenant]--
		if qs.lastEnd[u.key] == u.end {
			delete(qs.lastEnd, u.key)
		}
	}
}
