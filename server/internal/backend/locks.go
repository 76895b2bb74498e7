package backend

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// visitLocks is how many held keys one visit to the loop looks at: a few tenths of a
// millisecond.
const visitLocks = 2048

// listing collects held keys in the order of their grants, in many short visits
// to the loop, between which locks come and go.
type listing struct {
	query admin.Query
	// skipsExpired is set on a standalone server. It keeps an expired lock until its next sweep, but
	// would grant the key to anybody. In a cluster, the lock holds until its expiry is committed.
	skipsExpired bool

	found  []api.Lock
	sorted int // how many of found keepBest has kept
	done   bool
	// contended, unless nil, has all holders of keys with waiters. The scan then only fills
	// up the list with the oldest others.
	contended map[hold]bool

	scan      *lock.Scan // nil before the first visit
	nextToken uint64     // where the holders of query.Key go on

	// A key that changes hands all the time is only found among the grants that are newer
	// than the listing. They may come faster than it proceeds, so it looks at no more of
	// them than the table had locks.
	lastOldToken uint64
	newLeft      int
}

// hold is one key of one grant.
type hold struct {
	key   string
	token uint64
}

// Locks lists what q asks for.
func (b *Backend) Locks(ctx context.Context, q admin.Query) ([]api.Lock, error) {
	l := &listing{query: q, skipsExpired: b.cfg.Member == nil}
	for !l.done {
		if err := b.inSlice(ctx, l.visit); err != nil {
			b.later(l.close)
			return nil, err
		}
		l.keepBest()
	}
	return l.found, nil
}

// keepBest reduces a sorted listing to its limit. It runs between visits, off the loop.
func (l *listing) keepBest() {
	if l.query.Sort == "" || len(l.found) == l.sorted {
		return
	}
	l.found = dropFormerHolders(l.found)
	slices.SortFunc(l.found, l.query.Compare)
	l.sorted = min(len(l.found), l.query.Limit)
	l.found = l.found[:l.sorted]
}

// dropFormerHolders keeps a key that changed hands between visits from appearing with
// more holders than it has.
func dropFormerHolders(locks []api.Lock) []api.Lock {
	slices.SortFunc(locks, func(a, b api.Lock) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(b.Token, a.Token)) })
	key, room := "", 0
	return slices.DeleteFunc(locks, func(l api.Lock) bool {
		if l.Key != key {
			key, room = l.Key, l.Holders
		}
		room--
		return room < 0
	})
}

// add appends h if the query asks for it and it can still make the list. It reports
// whether a later lock could.
func (l *listing) add(h *lock.LockInfo, now lock.Time) bool {
	if !wanted(h, now, &l.query) || l.skipsExpired && h.Deadline <= now {
		return true
	}
	if row := show(h, now); l.sorted < l.query.Limit || l.query.Compare(row, l.found[l.sorted-1]) < 0 {
		l.found = append(l.found, row)
	}
	return len(l.found) < l.query.Limit || l.query.Sort != "" && l.contended == nil
}

// visit does the next step of the listing, on the loop.
func (l *listing) visit(n *node.Node) {
	table, now := n.Table(), n.LogTime()
	if l.scan == nil {
		l.begin(table, now)
	}
	switch {
	case l.query.Key != "":
		l.visitHolders(table, now)
	case l.contended != nil && l.query.Waited:
		l.done = true
	case table.Step(l.scan, visitLocks, func(h *lock.LockInfo) bool { return l.examine(h, now) }):
		l.done = true
	}
	if l.done {
		l.close()
	}
}

func (l *listing) begin(table node.TableReader, now lock.Time) {
	l.scan, l.nextToken = lock.NewScan(l.query.AfterToken, l.query.AfterKey), l.query.AfterToken
	if l.query.Token != 0 {
		l.scan, l.nextToken = lock.NewScan(l.query.Token, ""), l.query.Token
	}
	l.lastOldToken, l.newLeft = table.LastToken(), max(table.Keys(), visitLocks)
	if l.query.Key == "" && l.query.Sort == admin.ContendedFirst {
		l.addContended(table, now)
	}
}

// close runs on the loop.
func (l *listing) close() {
	if l.scan != nil {
		l.scan.Close()
	}
}

func (l *listing) visitHolders(table node.TableReader, now lock.Time) {
	left := visitLocks
	table.HoldersFrom(l.query.Key, l.nextToken, func(h *lock.LockInfo) bool {
		if left--; left < 0 {
			l.nextToken = h.Token
			return false
		}
		return l.examine(h, now)
	})
	l.done = l.done || left >= 0
}

// addContended spares the page's default order a scan of all keys, if the contended ones
// fit into one visit.
func (l *listing) addContended(table node.TableReader, now lock.Time) {
	l.contended = map[hold]bool{}
	add := func(h *lock.LockInfo) bool {
		l.add(h, now)
		l.contended[hold{h.Key, h.Token}] = true
		return len(l.contended) < visitLocks
	}
	table.Contended(func(h *lock.LockInfo) bool {
		table.Holders(h.Key, add)
		return len(l.contended) < visitLocks
	})
	if len(l.contended) == visitLocks {
		l.found, l.contended = nil, nil
	}
}

// examine handles one held key and reports whether the listing goes on.
func (l *listing) examine(h *lock.LockInfo, now lock.Time) bool {
	if h.Token > l.lastOldToken {
		l.newLeft--
	}
	isPastToken := l.query.Token != 0 && h.Token > l.query.Token
	l.done = l.newLeft < 0 || isPastToken || !l.contended[hold{h.Key, h.Token}] && !l.add(h, now)
	return !l.done
}

// precedes follows the order of a listing: by token, and within a key set by key.
func (p hold) precedes(h *lock.LockInfo) bool {
	return p.token < h.Token || p.token == h.Token && p.key < h.Key
}

func wanted(h *lock.LockInfo, now lock.Time, q *admin.Query) bool {
	return (h.Waiters > 0 || !q.Waited) && held(h, now) >= q.HeldFor && hold{q.AfterKey, q.AfterToken}.precedes(h) &&
		(q.Token == 0 || h.Token == q.Token) && q.Finds(h.Key, h.Token, showClient(h.Identity))
}

func held(h *lock.LockInfo, now lock.Time) time.Duration { return time.Duration(now - h.Granted) }

func show(h *lock.LockInfo, now lock.Time) api.Lock {
	l := api.Lock{
		Key: h.Key, Token: h.Token, Owner: h.Owner, Client: showClient(h.Identity), HeldS: held(h, now).Seconds(), RemainingS: left(h.Deadline, now),
		Waiters: h.Waiters, Keys: h.Keys, Holders: h.Holders, Limit: h.Limit, Done: h.Done, HasHolderID: h.HasHolderID,
	}
	if h.HasPlace {
		l.Place = new(h.Place)
	}
	return l
}

func showClient(n lock.Identity) api.Client {
	return api.Client{Note: n.Note, Address: n.Address, Name: n.SecretName}
}

// left returns the seconds from now to until, at least 0.
func left(until, now lock.Time) float64 { return seconds(until - min(until, now)) }
