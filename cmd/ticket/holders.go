package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/user"
	"strconv"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/internal/api"
)

// How long the search for a holder may delay a refusal, with and without --http.
const (
	holderLookupTime  = 3 * time.Second
	guessedLookupTime = 500 * time.Millisecond
)

// defaultNote leaves out the command's arguments, which may contain secrets.
func defaultNote(pid int, command string) string {
	name := strconv.Itoa(os.Getuid())
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, _ := os.Hostname()
	return strings.TrimSpace(fmt.Sprintf("%s@%s pid %d %s", name, host, pid, command))
}

// holder names who holds l. Older servers do not say.
func (l heldLock) holder() string {
	who := printable(cmp.Or(l.Note, l.Address, "-"))
	if l.Name != "" {
		who = printable(l.Name) + ": " + who
	}
	return who
}

// listed is holder for a listing, which has no column for a holder that is done or has an ID.
func (l heldLock) listed() string {
	if l.Done {
		return l.holder() + " (done)"
	}
	return listedClient(l.Client, l.HasHolderID)
}

// listedClient marks a job. Its note is only by default its holder ID, so the mark does not call it that.
func listedClient(c api.Client, hasHolderID bool) string {
	if hasHolderID {
		return clientName(c) + " (has a holder ID)"
	}
	return clientName(c)
}

// inTheWayOf returns the error of a request for keys that l has kept out.
func (l heldLock) inTheWayOf(keys keyList) error {
	return fmt.Errorf("%w %s", client.ErrTimeout, l.byWhom(keys))
}

// byWhom completes "the key is held", for somebody who has asked about keys.
func (l heldLock) byWhom(keys keyList) string {
	text := "by " + l.holder()
	if l.Holders > 1 {
		text += fmt.Sprintf(" and %d more", l.Holders-1)
	}
	text += fmt.Sprintf(" for %s so far", shortDuration(l.HeldS))
	if l.Holders == 0 {
		text = "for earlier waiters"
	}
	if l.Key != string(keys) {
		text += fmt.Sprintf(" (key %s)", printable(l.Key))
	}
	if l.Done {
		text += "; that holder is done, and its lock ends in " + shortDuration(l.RemainingS)
	}
	return text
}

func shortDuration(seconds float64) string {
	if seconds < 60 {
		return fmt.Sprintf("%.1fs", seconds)
	}
	return (time.Duration(seconds) * time.Second).String()
}

// refusal is an acquire that has timed out. Servers before release 1.2.0 say neither who holds
// the keys nor whether the secret lacks a right, but their HTTP API may.
type refusal struct {
	err         error
	keys        keyList
	quiet       bool // the holder is of no interest
	maybeDenied bool
}

// explain returns the error with whatever can be found out quickly.
func (r refusal) explain(ctx context.Context, g *globals, n network) error {
	if held, ok := errors.AsType[*client.HeldError](r.err); ok {
		return heldLock{
			Key: held.Key, Holders: held.Holders, HeldS: held.HeldFor.Seconds(), RemainingS: held.Remaining.Seconds(),
			Done: held.Done, Client: api.Client{Note: held.Note, Address: held.Address},
		}.inTheWayOf(r.keys)
	}
	if r.quiet && !r.maybeDenied {
		return r.err
	}
	if a, limit := g.lookupClient(n); a != nil {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if r.maybeDenied {
			known, denied := a.missingRight(ctx, r.keys)
			if denied != nil {
				return denied
			}
			r.maybeDenied = !known
		}
		if !r.quiet {
			r.err = a.nameHolder(ctx, r.keys, r.err)
		}
	}
	if r.maybeDenied {
		return fmt.Errorf("%w, or the secret has no right for it (with --http, ticket can tell)", r.err)
	}
	return r.err
}

// lookupClient returns nil if the server's HTTP address is not known.
func (g *globals) lookupClient(n network) (a *adminClient, limit time.Duration) {
	a, err := g.adminClient(n)
	switch {
	case err != nil:
		return nil, 0
	case !a.guessed:
		return a, holderLookupTime
	case a.doubtful:
		return nil, 0
	}
	return a, guessedLookupTime
}

// nameHolder adds who holds keys to the error held.
func (a *adminClient) nameHolder(ctx context.Context, keys keyList, held error) error {
	for _, key := range keys.sorted() {
		l, err := a.oldestHolder(ctx, key)
		if err != nil {
			break
		}
		if l.Note != "" || l.Address != "" {
			l.Key, l.Holders = key, max(l.Holders, 1) // release 1.0.0 does not count them
			return l.inTheWayOf(keys)
		}
	}
	return held
}

// oldestHolder returns the zero value if key is free.
func (a *adminClient) oldestHolder(ctx context.Context, key string) (heldLock, error) {
	body, server, err := firstAnswer(ctx, a, a.servers, func(ctx context.Context, server url.URL) ([]byte, error) {
		return a.ask(ctx, server, http.MethodGet, "/locks", url.Values{"key": {key}, "limit": {"1"}})
	})
	var locks [1]heldLock
	if err == nil {
		err = decode(server, body, &locks)
	}
	return locks[0], err
}
