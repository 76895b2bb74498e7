package backend

import (
	"context"
	"maps"
	"slices"

	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// waiters lists a key's queue, including detached waiters, in the order in which they are served.
func (b *Backend) waiters(ctx context.Context, q admin.Query) ([]api.Waiter, error) {
	var list []api.Waiter
	if err := b.inSlice(ctx, func(n *node.Node) { list = listWaiters(n, &q) }); err != nil {
		return nil, err
	}
	return list, nil
}

// listWaiters runs on the loop. One visit is enough for the most that a query may ask for.
func listWaiters(n *node.Node, q *admin.Query) (list []api.Waiter) {
	now := n.LogTime()
	n.Table().Queue(q.Key, func(w *lock.WaiterInfo) bool {
		list = append(list, showWaiter(w, now))
		return len(list) < q.Limit
	})
	return list
}

// reservedKeys lists the keys that have waiters and no holder, in byte order. It stops looking when it has enough.
func (b *Backend) reservedKeys(ctx context.Context, q admin.Query) ([]api.ReservedKey, error) {
	waitersOf := map[string]int{} // a key that comes and goes between visits may be met twice
	add := func(key string, waiters int) {
		if len(waitersOf) < q.Limit && q.Matches(key) {
			waitersOf[key] = waiters
		}
	}
	next := 0
	visit := func(n *node.Node) { next = n.Table().EachReserved(next, visitLocks, add) }
	for {
		if err := b.inSlice(ctx, visit); err != nil {
			return nil, err
		}
		if next == 0 || len(waitersOf) == q.Limit {
			break
		}
	}
	var list []api.ReservedKey
	for _, key := range slices.Sorted(maps.Keys(waitersOf)) {
		list = append(list, api.ReservedKey{Key: key, Waiters: waitersOf[key]})
	}
	return list, nil
}

func showWaiter(w *lock.WaiterInfo, now lock.Time) api.Waiter {
	waiter := api.Waiter{
		Owner: w.Owner, Client: showClient(w.Identity), WaitedS: left(now, w.Since), Keys: w.Keys, Limit: w.Limit, Detached: w.Detached,
		Take: w.Take, HasHolderID: w.HasHolderID, Reserves: w.Reserves,
	}
	if w.Limited {
		waiter.RemainingS = new(left(w.Deadline, now))
	}
	return waiter
}

func showPlaces(table node.TableReader) api.Places {
	s := table.Stats()
	return api.Places{Detached: table.Detached(), Kept: s.PositionsKept, Resumed: s.PositionsResumed, GivenUp: s.PositionsGivenUp}
}
