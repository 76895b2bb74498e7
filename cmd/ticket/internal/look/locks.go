package look

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/api"
	"ticketing/internal/safejson"
)

const locksPerPage = api.RowsMax

// LocksFlags is the command "ticket locks".
type LocksFlags struct {
	Key     *input.Key     `arg:"" optional:"" help:"Key whose holders to list (default: all keys)."`
	Prefix  string         `placeholder:"TEXT" help:"List only keys with this prefix (default: all)."`
	HeldFor input.Duration `default:"0s" placeholder:"DURATION" help:"List only locks held for at least this long (default ${default})."`
	Limit   *int           `placeholder:"N" help:"Maximum number of locks to list (default all)."`
}

// Help is printed below the flags.
func (*LocksFlags) Help() string {
	return `Examples:

    ticket locks report
    ticket locks --prefix jobs/
    ticket locks --held-for 5m --json`
}

// HeldLock is a row of /locks.
type HeldLock api.Lock

// rawLock is such a row as it was sent, with the fields that only a newer server knows.
type rawLock struct{ json.RawMessage }

// cursor is the parameter that asks for the rows after this one.
func (l HeldLock) cursor() string { return fmt.Sprintf("%d:%s", l.Token, l.Key) }

func (r rawLock) cursor() string {
	var l HeldLock
	_ = json.Unmarshal(r.RawMessage, &l) // the server rejects the cursor of a malformed row
	return l.cursor()
}

// Run lists held keys.
func (f *LocksFlags) Run(a *remote.AdminClient, out *output.Streams) error {
	if out.JSON {
		encoder := json.NewEncoder(safejson.Writer{To: out.Stdout})
		encoder.SetIndent("", "  ")
		return listLocks(f, a, out, func(locks []rawLock) error { return encoder.Encode(locks) })
	}
	return listLocks(f, a, out, func(locks []HeldLock) error {
		return out.Print("%s", LockTable(locks, !output.IsWatched(out.Stdout), output.TimeFormatFor(out.Stdout)).Render(out.Paint))
	})
}

type lockRow interface{ cursor() string }

func listLocks[Row lockRow](f *LocksFlags, a *remote.AdminClient, out *output.Streams, show func([]Row) error) error {
	from, err := findLister(a)
	if err != nil {
		return a.Explain(err)
	}
	locks, err := fetchLocks[Row](from, f.filter(), f.Limit)
	if err != nil {
		return a.Explain(err)
	}
	from.announce(out)
	return show(locks)
}

// lister is the leader, or else a server whose list may be stale.
type lister struct {
	admin  *remote.AdminClient
	server url.URL
	stale  bool
}

// get accepts a stale list only if announce will say so.
func (l lister) get(path string, query url.Values, into any) (body []byte, err error) {
	ctx := context.Background()
	if l.stale {
		ctx = api.AcceptingStale(ctx)
	}
	if body, err = l.admin.Ask(ctx, l.server, http.MethodGet, path, query); err != nil {
		return nil, err
	}
	return body, remote.Decode(l.server, body, into)
}

func (l lister) announce(out *output.Streams) {
	if l.stale {
		out.Warnf("answered by %s, whose list may be out of date: no leader could be reached", remote.ShowServer(l.server))
	} else {
		l.admin.Announce(out, l.server)
	}
}

func findLister(a *remote.AdminClient) (lister, error) {
	s, err := a.FindLeader()
	if response, ok := errors.AsType[api.ResponseError](err); ok && response.Code != http.StatusUnauthorized && a.HasOneMachine() {
		return lister{a, a.Servers[0], false}, nil // /locks waits longer for a busy server than /status
	}
	if err != nil {
		return lister{}, err
	}
	return lister{a, s.Server, !s.Leads()}, nil
}

// filter is the query for the locks that the command line selects.
func (f *LocksFlags) filter() url.Values {
	query := url.Values{"prefix": {f.Prefix}, "held_for": {time.Duration(f.HeldFor).String()}}
	if f.Key != nil {
		query.Set("key", string(*f.Key))
	}
	return query
}

// fetchLocks reads page after page, up to atMost rows unless that is nil. It changes query.
func fetchLocks[Row lockRow](from lister, query url.Values, atMost *int) ([]Row, error) {
	limit := math.MaxInt
	if atMost != nil {
		limit = *atMost
	}
	for locks := []Row{}; ; {
		query.Set("limit", strconv.Itoa(min(limit-len(locks), locksPerPage)))
		var page []Row
		_, err := from.get("/locks", query, &page)
		locks = append(locks, page...)
		if err != nil || len(page) < locksPerPage || len(locks) >= limit {
			return locks, err
		}
		query.Set("after", page[len(page)-1].cursor())
	}
}

// LockTable is read by scripts that count columns: keep their order. Only HOLDER has spaces.
// OWNER tells a person nothing, and is there only so that those scripts keep working.
func LockTable(locks []HeldLock, forScripts bool, showTime func(seconds float64) string) *output.Table {
	const ownerColumn = 2
	var t output.Table
	add := func(style output.Style, cells ...string) {
		if !forScripts {
			cells = slices.Delete(cells, ownerColumn, ownerColumn+1)
		}
		t.Add(style, cells...)
	}
	add(output.Bold, "KEY", "TOKEN", "OWNER", "HELD", "LEFT", "WAITERS", "LIMIT", "PLACE", "HOLDER")
	for _, l := range locks {
		style, limit, place := output.Plain, strconv.Itoa(l.Limit), "-"
		if l.RemainingS == 0 {
			style = output.Dim // expired, and not requested since
		}
		if l.Limit == 0 {
			limit = "shared"
		}
		if l.Place != nil {
			place = strconv.Itoa(*l.Place)
		}
		add(style, output.Printable(l.Key), strconv.FormatUint(l.Token, 10), strconv.FormatUint(l.Owner, 10),
			showTime(l.HeldS), showTime(l.RemainingS), strconv.Itoa(l.Waiters), limit, place, l.listed())
	}
	return &t
}
