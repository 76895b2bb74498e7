package main

import (
	"context"
	"strings"
	"time"

	"ticketing/admin"
	"ticketing/lock"
	"ticketing/node"
)

const (
	// visitLocks is how many held keys one visit to the loop looks at: a few
	// tenths of a millisecond.
	visitLocks = 2048

	// placesKept of those last looked at are where the next visit may go on.
	// It goes on behind the latest that is still held.
	placesKept = 64
)

// listing collects held keys in the order of their grants, in many short visits
// to the loop, between which locks come and go.
type listing struct {
	node  *node.Node
	query admin.Query

	found  []admin.Lock
	places []place // the last ones looked at, latest last
	looked int     // in this visit
	done   bool
}

type place struct {
	key   string
	token uint64
}

// locks lists what q asks for.
func (s *source) locks(ctx context.Context, q admin.Query) ([]admin.Lock, error) {
	live := s.live.Load()
	if live == nil {
		return nil, errStarting
	}
	l := &listing{node: live.replica.node, query: q}
	for !l.done {
		// A visit that comes too late is of a listing that nobody reads.
		if err := live.server.Do(ctx, l.visit); err != nil {
			return nil, err
		}
	}
	return l.found, nil
}

// visit goes on where the last visit ended. If all the places that it knows
// are gone, it begins anew and passes over what it has seen.
func (l *listing) visit() {
	now := l.node.LogTime()
	l.looked = 0
	look := func(h *lock.Held) bool { return l.look(h, now) }
	l.done = true // unless look finds that there is more
	for i := len(l.places) - 1; i >= 0; i-- {
		if p := l.places[i]; l.node.LocksAfter(p.key, p.token, look) {
			return
		}
	}
	if !l.node.LocksAfter(l.query.AfterKey, l.query.AfterToken, look) {
		l.node.Locks(look)
	}
}

// look takes in one held key and reports whether to go on in this visit.
func (l *listing) look(h *lock.Held, now lock.Time) bool {
	if l.seen(h) {
		return true // few are, if all places behind them are gone
	}
	if l.looked == visitLocks {
		l.done = false
		return false
	}
	l.looked++
	l.remember(h)
	if wanted(h, now, &l.query) {
		l.found = append(l.found, show(h, now))
	}
	return len(l.found) < l.query.Limit
}

// seen reports whether h was looked at before.
func (l *listing) seen(h *lock.Held) bool {
	if len(l.places) == 0 {
		return false
	}
	return !l.places[len(l.places)-1].precedes(h)
}

// precedes follows the order of a listing: by token, and within a key set by key.
func (p place) precedes(h *lock.Held) bool {
	return p.token < h.Token || p.token == h.Token && p.key < h.Key
}

func (l *listing) remember(h *lock.Held) {
	if len(l.places) == 2*placesKept {
		l.places = append(l.places[:0], l.places[placesKept:]...)
	}
	l.places = append(l.places, place{h.Key, h.Token})
}

func wanted(h *lock.Held, now lock.Time, q *admin.Query) bool {
	return (h.Waiters > 0 || !q.Waited) && held(h, now) >= q.HeldFor && place{q.AfterKey, q.AfterToken}.precedes(h) &&
		strings.HasPrefix(h.Key, q.Prefix) && strings.Contains(h.Key, q.Contains)
}

func held(h *lock.Held, now lock.Time) time.Duration { return time.Duration(now - h.Granted) }

func show(h *lock.Held, now lock.Time) admin.Lock {
	return admin.Lock{
		Key:        h.Key,
		Token:      h.Token,
		Owner:      h.Owner,
		HeldS:      held(h, now).Seconds(),
		RemainingS: left(h.Deadline, now),
		Waiters:    h.Waiters,
		Keys:       h.Keys,
	}
}

// left is how many seconds there are until then; none if it has passed.
func left(until, now lock.Time) float64 { return seconds(until - min(until, now)) }

// waiters lists who waits for a key, the next to be granted first.
func (s *source) waiters(ctx context.Context, key string, limit int) ([]admin.Waiter, error) {
	l := s.live.Load()
	if l == nil {
		return nil, errStarting
	}
	return onLoop(ctx, l, func() (list []admin.Waiter) {
		now := l.replica.node.LogTime()
		l.replica.node.Queue(key, func(w *lock.Waiting) bool {
			one := admin.Waiter{Owner: w.Owner}
			if w.Limited {
				remaining := left(w.Deadline, now)
				one.RemainingS = &remaining
			}
			list = append(list, one)
			return len(list) < limit
		})
		return list
	})
}
