package hold

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/look"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/api"
)

// How long the search for a holder may delay a refusal, with and without --http.
const (
	holderLookupTime  = 3 * time.Second
	guessedLookupTime = 500 * time.Millisecond
)

// inTheWayOf returns the error of a request for keys that l has kept out.
func inTheWayOf(l look.HeldLock, keys keyList) error {
	return fmt.Errorf("%w %s", client.ErrTimeout, l.ByWhom(string(keys)))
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
func (r refusal) explain(ctx context.Context, g *remote.Globals, n remote.Network) error {
	if held, ok := errors.AsType[*client.HeldError](r.err); ok {
		return inTheWayOf(look.HeldLock{
			Key: held.Key, Holders: held.Holders, HeldS: held.HeldFor.Seconds(), RemainingS: held.Remaining.Seconds(),
			Done: held.Done, Client: api.Client{Note: held.Note, Address: held.Address},
		}, r.keys)
	}
	if r.quiet && !r.maybeDenied {
		return r.err
	}
	if a, limit := lookupClient(g, n); a != nil {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if r.maybeDenied {
			known, denied := a.MissingRight(ctx, r.keys.sorted())
			if denied != nil {
				return denied
			}
			r.maybeDenied = !known
		}
		if !r.quiet {
			r.err = nameHolder(ctx, a, r.keys, r.err)
		}
	}
	if r.maybeDenied {
		return fmt.Errorf("%w, or the secret has no right for it (with --http, ticket can tell)", r.err)
	}
	return r.err
}

// lookupClient returns nil if the server's HTTP address is not known.
func lookupClient(g *remote.Globals, n remote.Network) (a *remote.AdminClient, limit time.Duration) {
	a, err := g.AdminClient(n)
	switch {
	case err != nil:
		return nil, 0
	case !a.Guessed:
		return a, holderLookupTime
	case a.Doubtful:
		return nil, 0
	}
	return a, guessedLookupTime
}

// nameHolder adds who holds keys to the error held.
func nameHolder(ctx context.Context, a *remote.AdminClient, keys keyList, held error) error {
	for _, key := range keys.sorted() {
		l, err := look.OldestHolder(ctx, a, key)
		if err != nil {
			break
		}
		if l.Note != "" || l.Address != "" {
			l.Key, l.Holders = key, max(l.Holders, 1) // release 1.0.0 does not count them
			return inTheWayOf(l, keys)
		}
	}
	return held
}
