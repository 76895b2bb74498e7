package backend

import (
	"context"
	"slices"

	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// waitingListing collects the earliest waiters of all keys, in many short visits to the loop.
type waitingListing struct {
	query  admin.Query
	found  []rankedWaiter
	before lock.Rank // a waiter with this rank or a higher one cannot make the list
	next   int       // where the next visit goes on; 0 after the last

	total, positions int
}

type rankedWaiter struct {
	rank lock.Rank
	api.WaiterWithKeys
}

// waiting lists each waiter once, however many keys it names.
func (b *Backend) waiting(ctx context.Context, q admin.Query) (api.Waiting, error) {
	l := &waitingListing{query: q, before: lock.LastRank}
	for done := false; !done; done = l.next == 0 {
		if err := b.inSlice(ctx, l.visit); err != nil {
			return api.Waiting{}, err
		}
		l.keepEarliest()
	}
	list := api.Waiting{Total: l.total, Positions: l.positions}
	for _, w := range l.found {
		list.Waiters = append(list.Waiters, w.WaiterWithKeys)
	}
	return list, nil
}

// visit does the next step of the listing, on the loop.
func (l *waitingListing) visit(n *node.Node) {
	table, now := n.Table(), n.LogTime()
	l.total, l.positions = table.WaitingAcquires(), table.Waiters()
	l.next = table.WalkWaiters(l.next, visitLocks, l.before, func(w *lock.WaiterWithKeys) {
		if !slices.ContainsFunc(w.Named, func(key string) bool { return l.query.Finds(key, 0, showClient(w.Identity)) }) {
			return
		}
		row := api.WaiterWithKeys{Waiter: showWaiter(&w.WaiterInfo, now), NamedKeys: l.readable(w.Named), ReservedKeys: l.readable(w.Reserved)}
		row.Reserves = len(row.ReservedKeys) > 0
		l.found = append(l.found, rankedWaiter{w.Rank, row})
	})
}

func (l *waitingListing) readable(keys []string) []string {
	return slices.DeleteFunc(append([]string{}, keys...), func(key string) bool { return !l.query.MayRead(key) })
}

// keepEarliest reduces the listing to its limit. It runs between visits, off the loop.
func (l *waitingListing) keepEarliest() {
	slices.SortFunc(l.found, func(a, b rankedWaiter) int { return a.rank.Compare(b.rank) })
	if len(l.found) > l.query.Limit {
		l.before = l.found[l.query.Limit].rank
		l.found = l.found[:l.query.Limit]
	}
}
