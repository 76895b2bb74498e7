package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// locksPerPage is the most that a server lists in one response.
const locksPerPage = 10_000

type heldLock struct {
	Key        string  `json:"key"`
	Token      uint64  `json:"token,string"`
	Owner      uint64  `json:"owner,string"`
	HeldS      float64 `json:"held_s"`
	RemainingS float64 `json:"remaining_s"`
	Waiters    int     `json:"waiters"`
}

// Run lists held keys.
func (f *locksFlags) Run(a *adminClient, out *output) error {
	server, stale, err := a.lister()
	if err != nil {
		return a.explain(err)
	}
	raw, locks, err := f.fetch(a, server)
	if response, _ := errors.AsType[responseError](err); response.code == http.StatusBadRequest && len(locks) > 0 {
		out.say("this server lists only the oldest %d locks; upgrade it, or use --prefix", len(locks))
	} else if err != nil {
		return a.explain(err)
	}
	if !stale {
		a.announce(out, server)
	} else {
		out.say("answered by %s, whose list may be out of date: no leader could be reached", &server)
	}
	if !out.json {
		return out.print("%s", lockTable(locks).render(out.paint))
	}
	encoder := json.NewEncoder(out.stdout)
	encoder.SetIndent("", "  ")
	return encoder.Encode(raw)
}

// lister returns the leader, or else a server whose list may be stale.
func (a *adminClient) lister() (server url.URL, stale bool, err error) {
	s, err := a.findLeader()
	if response, ok := errors.AsType[responseError](err); ok && len(a.servers) == 1 && response.code != http.StatusUnauthorized {
		return a.servers[0], false, nil // /locks waits longer for a busy server than /status
	}
	if err != nil {
		return server, false, err
	}
	return s.server, !s.leads(), nil
}

// fetch reads page after page. raw also has the fields that only a newer server knows.
func (f *locksFlags) fetch(a *adminClient, server url.URL) (raw []json.RawMessage, locks []heldLock, err error) {
	query := url.Values{"prefix": {f.Prefix}, "held_for": {time.Duration(f.HeldFor).String()}}
	limit := math.MaxInt
	if f.Limit != nil {
		limit = *f.Limit
	}
	for raw = []json.RawMessage{}; ; {
		query.Set("limit", strconv.Itoa(min(limit-len(locks), locksPerPage)))
		var rawPage []json.RawMessage
		var page []heldLock
		body, err := a.ask(context.Background(), server, http.MethodGet, "/locks", query)
		if err == nil {
			err = cmp.Or(decode(server, body, &rawPage), decode(server, body, &page))
		}
		raw, locks = append(raw, rawPage...), append(locks, page...)
		if err != nil || len(page) < locksPerPage || len(locks) >= limit {
			return raw, locks, err
		}
		last := page[len(page)-1]
		query.Set("after", fmt.Sprintf("%d:%s", last.Token, last.Key))
	}
}

// lockTable is read by scripts that count columns: add new ones on the right.
func lockTable(locks []heldLock) *table {
	var t table
	t.add(bold, "KEY", "TOKEN", "OWNER", "HELD", "LEFT", "WAITERS")
	for _, l := range locks {
		seen := plain
		if l.RemainingS == 0 {
			seen = dim // expired, and not requested since
		}
		t.add(seen, printable(l.Key), strconv.FormatUint(l.Token, 10), strconv.FormatUint(l.Owner, 10),
			fmt.Sprintf("%.1fs", l.HeldS), fmt.Sprintf("%.1fs", l.RemainingS), strconv.Itoa(l.Waiters))
	}
	return &t
}

// printable quotes a key that contains control characters.
func printable(key string) string {
	if quoted := strconv.Quote(key); quoted[1:len(quoted)-1] != key {
		return quoted
	}
	return key
}
