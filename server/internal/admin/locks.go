package admin

import (
	"context"
	"net/http"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
)

// aboutKeys wraps every route that reveals or changes a key.
func aboutKeys(right credentials.Right, p params, next func(http.ResponseWriter, *http.Request, Query)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q, err := p.parse(w, r)
		if err != nil {
			badRequest(w, err)
			return
		}
		who := callerOf(r)
		if err := who.check(right, q.Key); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		q.Caller = who.identity()
		next(w, r, q)
	}
}

// listOf serves the rows that list returns.
func listOf[T any](list func(context.Context, Query) ([]T, error), timeout time.Duration) func(http.ResponseWriter, *http.Request, Query) {
	return func(w http.ResponseWriter, r *http.Request, q Query) {
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		rows, err := list(ctx, q)
		if err != nil {
			fail(w, err)
			return
		}
		writeJSON(w, notNil(rows))
	}
}

func (h *handler) story(w http.ResponseWriter, r *http.Request, q Query) {
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	s, err := h.source.Story(ctx, q)
	if err != nil {
		fail(w, err)
		return
	}
	s.Holders, s.Holds, s.Refusals = notNil(s.Holders), notNil(s.Holds), notNil(s.Refusals)
	writeJSON(w, s)
}

// locks runs one scan at a time, which bounds the load on the event loop. Looking up
// one key is not a scan.
func (h *handler) locks(ctx context.Context, q Query) ([]api.Lock, error) {
	if q.Key == "" {
		select {
		case h.scans <- struct{}{}:
			defer func() { <-h.scans }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return h.source.Locks(ctx, q)
}
