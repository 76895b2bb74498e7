package backend

import (
	"context"
	"errors"
	"fmt"

	"ticketing/node"
)

var errStarting = errors.New("the server is starting")

// replica returns the running replica, or errStarting.
func (b *Backend) replica() (*Replica, error) {
	if r := b.attached.Load(); r != nil {
		return r, nil
	}
	if reason := b.startReason.Load(); reason != nil {
		return nil, fmt.Errorf("%w, and waiting to become a member: %s", errStarting, *reason)
	}
	return nil, errStarting
}

// ExplainStart adds to "starting" why this machine has no store yet.
func (b *Backend) ExplainStart(reason string) { b.startReason.Store(&reason) }

// onLoop runs f on the event loop and returns its result. f must be quick.
func onLoop[T any](ctx context.Context, b *Backend, f func(*Replica) T) (found T, err error) {
	r, err := b.replica()
	if err != nil {
		return found, err
	}
	got := make(chan T, 1) // f may still run after ctx has ended, and must not write to what we return
	if err := r.Loop.Do(ctx, func() { got <- f(r) }); err != nil {
		return found, err
	}
	return <-got, nil
}

// inSlice runs one step of a longer job on the event loop, which rations the time for such
// steps. After an error f may still run, so the caller must not read what f writes.
func (b *Backend) inSlice(ctx context.Context, f func(*node.Node)) error {
	r, err := b.replica()
	if err != nil {
		return err
	}
	return r.Loop.DoSlice(ctx, func() { f(r.Node) })
}

// later runs f on the event loop without waiting for it, since the loop may hang. If the server
// has stopped, f does not run.
func (b *Backend) later(f func()) {
	if r, err := b.replica(); err == nil {
		go func() { _ = r.Loop.Do(context.Background(), f) }()
	}
}

// store returns the health of the store. It is nil, which counts as healthy, if there is no
// store or none is open yet.
func (b *Backend) store() *StoreHealth {
	if r, err := b.replica(); err == nil {
		return r.Store
	}
	return nil
}
