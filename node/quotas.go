package node

import (
	"ticketing/internal/quota"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// Quotas
//
// A quota is no rule of the log: members may have different rights files, and older releases know none. So
// the leader answers "busy" just before a command gets its place in the log, and the table never hears of it.
//
// An acquire counts from then on, and not only once it is applied (see lock.Forecast). So the depth of a
// pipeline does not matter. The repeat of a waiter or a grant always passes, and only acquires are judged.

// Quotas are those of all names at one time. They are immutable.
type Quotas struct {
	byName map[string]quota.Quota
	// limitWaiters says that some name has a quota of waiters. Whether its acquire would wait depends
	// on those of all names.
	limitWaiters bool
}

// NewQuotas keeps byName, which must not change. It returns nil if no name has a quota.
func NewQuotas(byName map[string]quota.Quota) *Quotas {
	q, some := &Quotas{byName: byName}, false
	//tidy:unordered each is only looked at
	for _, limits := range byName {
		some, q.limitWaiters = some || limits != quota.Quota{}, q.limitWaiters || limits.Waiters > 0
	}
	if !some {
		return nil
	}
	return q
}

// QuotaRefusals counts the acquires that were refused for each of a name's quotas.
type QuotaRefusals struct{ Keys, Waiters, Connections uint64 }

// quotas is what the sequencer needs to enforce them.
type quotas struct {
	forecast lock.Forecast
	ledgers  map[string]*ledger // of the names that have had a quota
	others   ledger             // of all the rest
}

type ledger struct {
	expected lock.Expected
	refusals QuotaRefusals
}

func (qs *quotas) ledgerOf(name string, q quota.Quota) *ledger {
	if q == (quota.Quota{}) {
		return &qs.others
	}
	if qs.ledgers == nil {
		qs.ledgers = map[string]*ledger{}
	}
	l := qs.ledgers[name]
	if l == nil {
		l = new(ledger)
		qs.ledgers[name] = l
	}
	return l
}

// QuotaRefusals returns those of a name since the node was made.
func (n *Node) QuotaRefusals(name string) QuotaRefusals {
	if l := n.quotas.ledgers[name]; l != nil {
		return l.refusals
	}
	return QuotaRefusals{}
}

func (n *Node) currentQuotas() *Quotas {
	if n.cfg.Quotas == nil {
		return nil
	}
	return n.cfg.Quotas()
}

// canJudge reports whether the table is recent enough for the quotas. A new leader's may lack the last
// entries of the one before, and with them a waiter that is about to be repeated.
func (n *Node) canJudge() bool { return n.lead.phase == termInEffect || n.currentQuotas() == nil }

// place gives commands their place in the log, except for the acquires beyond a quota. It changes commands, and returns
// those that must wait.
func (n *Node) place(b *exchange.Batch, commands []byte) (rest []byte) {
	if all := n.currentQuotas(); all != nil {
		q := all.byName[b.Name]
		if all.limitWaiters || q.Keys > 0 || b.Surplus {
			commands = n.withinQuota(b, q, commands)
		}
	}
	n.pending.addRun(commands, b.Inspects)
	return nil
}

func (n *Node) withinQuota(b *exchange.Batch, q quota.Quota, commands []byte) []byte {
	l, forecast, used := n.quotas.ledgerOf(b.Name, q), &n.quotas.forecast, n.table.UsageOf(b.Name)
	return n.filter.Delete(commands, func(r *lock.Sent) bool {
		if !r.Acquires {
			return false
		}
		prospect := forecast.Predict(n.table, r)
		refusals := l.exceeded(q, used, b.Surplus, prospect, r.Keys)
		if refusals == nil {
			forecast.Add(n.table, r, prospect, n.pending.added, &l.expected)
			return false
		}
		*refusals++
		n.answerUnlogged(r, lock.Busy)
		return true
	})
}

// exceeded returns the counter of the quota that refuses an acquire of so many keys, or nil if it may pass.
func (l *ledger) exceeded(q quota.Quota, used lock.Usage, surplus bool, prospect lock.Prospect, keys int) *uint64 {
	switch {
	case prospect == lock.WillReplace:
		return nil
	case q.Connections > 0 && surplus:
		return &l.refusals.Connections
	case q.Keys > 0 && l.exceedsKeys(used, keys, q.Keys):
		return &l.refusals.Keys
	case q.Waiters > 0 && prospect == lock.WillWait && used.Waiters+l.expected[lock.WillWait]+keys > q.Waiters:
		return &l.refusals.Waiters
	}
	return nil
}

// exceedsKeys reports whether so many more keys would be too many. Waiters count, since nothing is checked when
// their turn comes. Tries at a taken key do not, or pollers would use up the quota. But the key may be released
// just before such a try, so their number is what the quota can be overshot by, and is bounded.
func (l *ledger) exceedsKeys(used lock.Usage, keys, most int) bool {
	e := &l.expected
	likely := used.Holds + used.Waiters + e[lock.WillHold] + e[lock.WillWait] + keys
	return likely > most || likely+e[lock.WillFail]+e[lock.WillReplace]-keysOvershootMax > most
}
