package backend

import (
	"context"

	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// waiters lists a key's queue, including detached waiters, in the order of arrival.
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

func showWaiter(w *lock.WaiterInfo, now lock.Time) api.Waiter {
	waiter := api.Waiter{
		Owner: w.Owner, Client: showClient(w.Identity), WaitedS: left(now, w.Since), Keys: w.Keys, Limit: w.Limit, Detached: w.Detached,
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
