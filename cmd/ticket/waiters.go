package main

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"ticketing/internal/api"
)

type waitersFlags struct {
	Key *lockKey `arg:"" optional:"" help:"Key whose queue to list (default: each held key that has waiters)."`
}

// Help is printed below the flags.
func (*waitersFlags) Help() string {
	return `LEFT is the time until the waiter gives up. "(away)" marks a position that is kept for a client that has not come back since a change of leader.

Examples:

    ticket waiters
    ticket waiters report --json`
}

// queued is a row of /locks/waiters, with its key.
type queued struct {
	Key      string `json:"key"`
	Position int    `json:"position"` // from 1
	api.Waiter
}

// Run lists the queues.
func (f *waitersFlags) Run(a *adminClient, out *output) error {
	server, stale, err := a.lister()
	if err != nil {
		return a.explain(err)
	}
	keys, err := f.keys(a, server)
	if err != nil {
		return a.explain(suggestUpgrade(err))
	}
	all := []queued{}
	for _, key := range keys {
		queue, err := fetchQueue(a, server, key)
		if err != nil {
			return a.explain(suggestUpgrade(err))
		}
		if len(queue) == api.WaitersMax {
			out.warnf("only the first %d waiters of %s are listed", len(queue), printable(key))
		}
		for i, w := range queue {
			all = append(all, queued{key, i + 1, w})
		}
	}
	a.announceList(out, server, stale)
	return out.result(all, "%s", waiterTable(all).render(out.paint))
}

// keys returns the key that was given, or else those that have waiters.
func (f *waitersFlags) keys(a *adminClient, server url.URL) (keys []string, err error) {
	if f.Key != nil {
		return []string{string(*f.Key)}, nil
	}
	locks, err := fetchLocks[heldLock](a, server, url.Values{"waited": {"1"}}, nil)
	for _, l := range locks {
		keys = append(keys, l.Key)
	}
	slices.Sort(keys)
	return slices.Compact(keys), err
}

func fetchQueue(a *adminClient, server url.URL, key string) (queue []api.Waiter, err error) {
	query := url.Values{"key": {key}, "limit": {strconv.Itoa(api.WaitersMax)}}
	body, err := a.ask(context.Background(), server, http.MethodGet, "/locks/waiters", query)
	if err == nil {
		err = decode(server, body, &queue)
	}
	return queue, err
}

// waiterTable has spaces only in its last column.
func waiterTable(waiters []queued) *table {
	var t table
	t.add(bold, "KEY", "POSITION", "WAITED", "LEFT", "LIMIT", "KEYS", "WAITER")
	for _, w := range waiters {
		style, left, limit, who := plain, "forever", strconv.Itoa(w.Limit), heldLock{Client: w.Client}.holder()
		if w.RemainingS != nil {
			left = fmt.Sprintf("%.1fs", *w.RemainingS)
		}
		if w.Limit == 0 {
			limit = "shared"
		}
		if w.Detached {
			style, who = dim, who+" (away)"
		}
		t.add(style, printable(w.Key), strconv.Itoa(w.Position), fmt.Sprintf("%.1fs", w.WaitedS), left, limit, strconv.Itoa(w.Keys), who)
	}
	return &t
}
