package backend

import (
	"context"
	"time"

	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// history lists notable locks that have ended, newest first.
func (b *Backend) history(ctx context.Context, q admin.Query) ([]api.EndedLock, error) {
	var list []api.EndedLock
	if err := b.inSlice(ctx, func(n *node.Node) { list = listHistory(n, &q) }); err != nil {
		return nil, err
	}
	return list, nil
}

// listHistory runs on the loop. The history has a fixed size, whatever the table holds.
func listHistory(n *node.Node, q *admin.Query) (list []api.EndedLock) {
	n.Table().History(q.Key, func(e *lock.End) bool {
		if q.Matches(e.Key) {
			list = append(list, showEnd(e))
		}
		return len(list) < q.Limit
	})
	return list
}

func showEnd(e *lock.End) api.EndedLock {
	ended := api.EndedLock{
		Key: e.Key, Token: e.Token, Owner: e.Owner, Client: showClient(e.Identity), Reason: e.Reason.String(),
		HeldS: seconds(e.Ended - e.Granted), Waiters: e.Waiters, WaitedS: seconds(e.Waited),
	}
	if e.UnixNanos != 0 {
		ended.EndedAt = time.Unix(0, e.UnixNanos).UTC().Truncate(time.Millisecond)
	}
	return ended
}
