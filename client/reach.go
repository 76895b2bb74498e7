package client

import (
	"context"
	"fmt"
	"slices"
)

// reach connects to some server. It gives up early only if every address is
// misconfigured: one that is merely down may come back.
func (p *pool) reach(ctx context.Context) error {
	var r request
	if _, ok := ctx.Deadline(); ok {
		r.deadline = p.client.now() + forever
	}
	_, err := p.retry(ctx, &r, func() error {
		_, err := p.connectionFor(ctx, &r)
		if err != nil && p.allMisconfigured() {
			return hopelessError{fmt.Errorf("%w: %w", ErrUnavailable, err)}
		}
		return err
	})
	return err
}

// onlyConnects reports whether r is the request of reach, which is never sent.
func (r *request) onlyConnects() bool { return r.op == 0 }

// hopelessError ends the retries.
type hopelessError struct{ error }

func (e hopelessError) Unwrap() error { return e.error }

func (p *pool) allMisconfigured() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !slices.ContainsFunc(p.servers, func(s *server) bool { return !s.misconfigured })
}
