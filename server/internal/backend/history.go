package backend

import (
	"cmp"
	"context"
	"time"

	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// The history has a fixed size, whatever the table holds, so each list takes one visit to the loop.

// history lists notable locks that have ended, newest first.
func (b *Backend) history(ctx context.Context, q admin.Query) ([]api.EndedLock, error) {
	var list []api.EndedLock
	if err := b.inSlice(ctx, func(n *node.Node) { list, _ = listHistory(n, &q) }); err != nil {
		return nil, err
	}
	return list, nil
}

// story reads the holders before the holds, so that one that ends meanwhile is not missed, and the
// reach last, so that it accounts for what was dropped meanwhile.
func (b *Backend) story(ctx context.Context, q admin.Query) (api.Story, error) {
	var s api.Story
	for _, visit := range []func(*node.Node){
		func(n *node.Node) { s.Holders, s.MoreHolders = listHolding(n, &q) },
		func(n *node.Node) { s.Holds, s.MoreHolds = listHistory(n, &q) },
		func(n *node.Node) { s.Refusals, s.MoreRefusals = listRefusals(n, &q) },
		func(n *node.Node) { s.CompleteSince = reachOf(n, &q) },
	} {
		if err := b.inSlice(ctx, visit); err != nil {
			return api.Story{}, err
		}
	}
	return s, nil
}

func listHolding(n *node.Node, q *admin.Query) (list []api.Holding, more bool) {
	if q.Key == "" || !q.Matches(q.Key) {
		return nil, false
	}
	table, now := n.Table(), n.LogTime()
	table.Holders(q.Key, func(h *lock.LockInfo) bool {
		granted := date(table, 0, h.Granted)
		if !q.Overlaps(granted, time.Time{}) {
			return false
		}
		if more = len(list) == min(q.Limit, visitLocks); !more {
			list = append(list, api.Holding{Lock: show(h, now), GrantedAt: granted})
		}
		return !more
	})
	return list, more
}

func listHistory(n *node.Node, q *admin.Query) (list []api.EndedLock, more bool) {
	table := n.Table()
	table.History(q.Key, func(e *lock.End) bool {
		if !q.Finds(e.Key, e.Token, showClient(e.Identity)) {
			return true
		}
		if ended := showEnd(table, e); q.Overlaps(ended.GrantedAt, ended.EndedAt) {
			if more = len(list) == q.Limit; !more {
				list = append(list, ended)
			}
		}
		return !more
	})
	return list, more
}

func listRefusals(n *node.Node, q *admin.Query) (list []api.Refusal, more bool) {
	table := n.Table()
	table.Refusals(q.Key, func(r *lock.Refused) bool {
		if !q.Finds(r.Key, 0, showClient(r.Identity)) {
			return true
		}
		if refusal := showRefusal(table, r); q.Overlaps(refusal.AskedAt, refusal.EndedAt) {
			if !q.MayRead(refusal.Obstacle.Key) {
				refusal.Obstacle.Key = ""
			}
			if more = len(list) == q.Limit; !more {
				list = append(list, refusal)
			}
		}
		return !more
	})
	return list, more
}

func reachOf(n *node.Node, q *admin.Query) api.Reach {
	table := n.Table()
	reach := table.Reach(q.Key, q.Matches)
	return api.Reach{
		Holds: date(table, 0, reach.Holds), Refusals: date(table, 0, reach.Refusals), HoldsInTheWay: date(table, 0, reach.HoldsInTheWay),
	}
}

func showEnd(table node.TableReader, e *lock.End) api.EndedLock {
	return api.EndedLock{
		ID: e.ID, Key: e.Key, Token: e.Token, Owner: e.Owner, Client: showClient(e.Identity), Reason: e.Reason.String(),
		GrantedAt: date(table, e.GrantedUnixNanos, e.Granted), EndedAt: date(table, e.UnixNanos, e.Ended),
		HeldS: seconds(e.Ended - e.Granted), Waiters: e.Waiters, WaitedS: seconds(e.Waited), InTheWay: e.InTheWay, HasHolderID: e.HasHolderID,
	}
}

var obstacleKinds = map[lock.RefusalReason]string{
	lock.RefusedHeld: api.ObstacleHolder, lock.RefusedDone: api.ObstacleDone, lock.RefusedReserved: api.ObstacleWaiter,
}

func showRefusal(table node.TableReader, r *lock.Refused) api.Refusal {
	shown := api.Refusal{
		ID: r.ID, Key: r.Key, Reason: r.How.String(), Count: r.Count, Client: showClient(r.Identity), WaitedS: seconds(r.Waited),
		AskedAt: date(table, r.AskedUnixNanos, r.Asked), EndedAt: date(table, r.UnixNanos, r.Ended),
		Take: r.Take, HasHolderID: r.HasHolderID,
	}
	switch {
	case r.OtherKey != "":
		shown.Obstacle = api.Obstacle{Kind: api.ObstacleOtherKey, Key: r.OtherKey}
	case r.Reason == lock.RefusedWaitingPeriod:
		shown.Obstacle.Kind = api.ObstacleWaitingPeriod
	case r.Reason != 0:
		shown.Obstacle = api.Obstacle{
			Kind: obstacleKinds[r.Reason], Holders: r.Holders, Token: r.Token, Client: showClient(r.By),
			Since: date(table, r.SinceUnixNanos, r.Since),
		}
	}
	return shown
}

// date returns a log time by the wall clock: as it was recorded, or else as it is known now.
func date(table node.TableReader, recorded int64, at lock.Time) time.Time {
	if unixNanos := cmp.Or(recorded, table.Date(at)); unixNanos != 0 {
		return time.Unix(0, unixNanos).UTC().Truncate(time.Millisecond)
	}
	return time.Time{}
}
