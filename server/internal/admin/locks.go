package admin

import (
	"context"
	"net/http"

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

// story takes several visits to the event loop, and holds rows between them.
func (h *handler) story(ctx context.Context, q Query) (api.Story, error) {
	return inTurn(ctx, h.lookups, q, h.source.Story)
}

// locks runs one scan at a time, which bounds the load on the event loop. Looking up
// one key is not a scan.
func (h *handler) locks(ctx context.Context, q Query) ([]api.Lock, error) {
	if q.Key == "" {
		return inTurn(ctx, h.scans, q, h.source.Locks)
	}
	return inTurn(ctx, h.lookups, q, h.source.Locks)
}

// reservedKeys is a scan too.
func (h *handler) reservedKeys(ctx context.Context, q Query) ([]api.ReservedKey, error) {
	return inTurn(ctx, h.scans, q, h.source.ReservedKeys)
}

func inTurn[Q, T any](ctx context.Context, semaphore chan struct{}, q Q, collect func(context.Context, Q) (T, error)) (none T, err error) {
	select {
	case semaphore <- struct{}{}:
		defer func() { <-semaphore }()
		return collect(ctx, q)
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
