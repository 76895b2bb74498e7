package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"ticketing/internal/api"
)

type historyFlags struct {
	Key   *lockKey `arg:"" optional:"" help:"Key to show (default: all keys)."`
	Limit int      `default:"100" env:"-" placeholder:"N" help:"Maximum number of records (default ${default}, at most 10000)."`
}

// Help is printed below the flags.
func (*historyFlags) Help() string {
	return `The server keeps recent locks that expired, were released by force, or were held or waited for longer than a second. WAITERS is the length of the queue when the lock ended, WAITED how long its first had waited.

Examples:

    ticket history report
    ticket history --limit 10 --json`
}

// Validate is called by the parser.
func (f *historyFlags) Validate() error {
	if f.Limit < 1 || f.Limit > api.RowsMax {
		return fmt.Errorf("--limit must be from 1 to %d", api.RowsMax)
	}
	return nil
}

// Run lists locks that have ended.
func (f *historyFlags) Run(a *adminClient, out *output) error {
	server, stale, err := a.lister()
	if err != nil {
		return a.explain(err)
	}
	query := url.Values{"limit": {strconv.Itoa(f.Limit)}}
	if f.Key != nil {
		query.Set("key", string(*f.Key))
	}
	var ended []api.EndedLock
	body, err := a.ask(context.Background(), server, http.MethodGet, "/locks/history", query)
	if err := cmp.Or(err, decode(server, body, &ended)); err != nil {
		return a.explain(suggestUpgrade(err))
	}
	a.announceList(out, server, stale)
	if out.json {
		return out.print("%s", body)
	}
	if len(ended) == 0 {
		out.warnf("no records: %s", a.whyNoHistory(server))
	}
	return out.print("%s", historyTable(ended).render(out.paint))
}

// whyNoHistory keeps an empty list under older rules from reading as "nothing happened".
func (a *adminClient) whyNoHistory(server url.URL) string {
	const historyRules = 3
	if s, err := a.status(context.Background(), server); err == nil && s.Rules.Active < historyRules {
		return fmt.Sprintf("the server keeps none before rules version %d; see ticket status and ticket upgrade", historyRules)
	}
	return "only recent locks that expired, were forced, or were held or waited for longer than a second are kept"
}

// suggestUpgrade explains the 404 of a route that release 1.0.0 lacks.
func suggestUpgrade(err error) error {
	if response, _ := errors.AsType[api.ResponseError](err); response.Code == http.StatusNotFound {
		return fmt.Errorf("%w; this command needs a newer ticketd", err)
	}
	return err
}

// historyTable has spaces only in its last column, for the sake of scripts.
func historyTable(ended []api.EndedLock) *table {
	var t table
	t.add(bold, "ENDED", "KEY", "TOKEN", "HELD", "WAITERS", "WAITED", "HOW", "HOLDER")
	for _, e := range ended {
		style, at := plain, "-"
		if e.Reason == "expired" || e.Reason == "forced" {
			style = yellow
		}
		if !e.EndedAt.IsZero() {
			at = e.EndedAt.Local().Format(time.RFC3339)
		}
		t.add(style, at, printable(e.Key), strconv.FormatUint(e.Token, 10), fmt.Sprintf("%.1fs", e.HeldS),
			strconv.Itoa(e.Waiters), fmt.Sprintf("%.1fs", e.WaitedS), strings.ReplaceAll(e.Reason, " ", "-"), heldLock{Client: e.Client}.holder())
	}
	return &t
}
