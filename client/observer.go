package client

import (
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"
)

// WithObserver has observe called once for each acquire, and once for the end of each lock that was
// acquired, other than by AcquireAs. Use it for metrics and traces. It may be called by several goroutines at once.
//
// EventAcquire comes on the caller's goroutine, with its context, just before the call returns or
// starts its work. Elect has one for each campaign. EventEnd comes later: on the goroutine that
// releases or detaches the lock, or else on one of its own. Its context has the values of the
// acquire's, and is never done.
//
// A slow observer delays the call that it runs in, but no renewal. If the lock ends meanwhile, that
// call fails with ErrLost. A panic is logged as a warning (see WithLogger), and changes nothing else.
func WithObserver(observe func(context.Context, Event)) Option {
	return func(c *Client) { c.observer = observe }
}

// Event reports an acquire, or the end of a lock. See WithObserver.
type Event struct {
	Kind    EventKind
	Keys    []string // mapped and sorted; nil if the names were invalid. Of a pool, those that were granted, if any
	Outcome Outcome
	Waited  time.Duration // from the beginning of the acquire to its result
	Held    time.Duration // from the grant to the end of the lock; 0 for EventAcquire
	// Err is the error of the acquire, or why the lock was lost. With OutcomeReleased, it says why the
	// release is not confirmed.
	Err error
}

// EventKind says what an Event reports.
type EventKind string

// The kinds of Event.
const (
	EventAcquire EventKind = "acquire"
	EventEnd     EventKind = "end"
)

// Outcome says how an acquire or a lock has ended.
type Outcome string

// The outcomes of EventAcquire.
const (
	OutcomeAcquired  Outcome = "acquired"
	OutcomeHeld      Outcome = "held"      // the key stayed held: ErrTimeout
	OutcomeCancelled Outcome = "cancelled" // the caller's context ended
	OutcomeFailed    Outcome = "failed"    // any other error
)

// The outcomes of EventEnd.
const (
	OutcomeReleased Outcome = "released"
	OutcomeLost     Outcome = "lost"
	OutcomeExpired  Outcome = "expired" // a lease that was not renewed in the background has run out
	OutcomeDetached Outcome = "detached"
)

// observation is what EventEnd needs to know. The lock's mu guards all but reported.
type observation struct {
	ctx          context.Context // nil until EventAcquire is over, and again after EventEnd
	waited, held time.Duration
	wasRenewed   bool // when it ended
	reported     atomic.Bool
}

// acquireEvent describes the acquire a, which has just ended with err.
func (c *Client) acquireEvent(ctx context.Context, a *acquireOptions, granted []string, err error) Event {
	keys := granted
	if err != nil {
		keys = a.keys
	}
	return Event{Kind: EventAcquire, Keys: slices.Clone(keys), Outcome: outcomeOfAcquire(ctx, err), Waited: max(c.now()-a.began, 0), Err: err}
}

// reportAcquire reports that the acquire a has got l, or failed with err. It returns the error for its caller.
func (c *Client) reportAcquire(ctx context.Context, a *acquireOptions, l *grant, err error) error {
	if err != nil {
		c.observe(ctx, c.acquireEvent(ctx, a, nil, err))
		return err
	}
	event := c.acquireEvent(ctx, a, l.keys, nil)
	c.observe(ctx, event)
	l.mu.Lock()
	valid := l.leftAt(c.now()) > 0 // first, or recordEnd would compete for the report
	l.observation.ctx, l.observation.waited = context.WithoutCancel(ctx), event.Waited
	l.mu.Unlock()
	if valid || l.inBlock { // a block finds out for itself that it is too late
		return nil
	}
	l.reportEnd(l.releaseAfterWork(ctx, false, 0))
	return l.whyEnded()
}

func outcomeOfAcquire(ctx context.Context, err error) Outcome {
	switch {
	case err == nil:
		return OutcomeAcquired
	case errors.Is(err, ErrTimeout):
		return OutcomeHeld
	case ctx.Err() != nil && errors.Is(err, ctx.Err()):
		return OutcomeCancelled
	}
	return OutcomeFailed
}

// recordEnd is called with mu held, when the lock ends. If its holder has ended it, that goroutine
// reports it later, because the release may yet find that the lock was gone.
func (l *grant) recordEnd() {
	o := l.observation
	if o == nil {
		return
	}
	o.held, o.wasRenewed = max(min(l.pool.client.now(), l.until)-l.arrivedAt, 0), l.isRenewed() || l.passesForLost()
	if o.ctx != nil && (l.ending == expired || l.ending == forgotten) {
		go l.reportEnd(nil)
	}
}

// reportEnd reports the end of the lock, unless that has been done. releaseErr is the result of its release.
func (l *grant) reportEnd(releaseErr error) {
	if l.observation != nil && !l.observation.reported.Swap(true) {
		l.pool.client.observe(l.endEvent(releaseErr))
	}
}

func (l *grant) endEvent(releaseErr error) (ctx context.Context, e Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := l.observation
	ctx, o.ctx = o.ctx, nil // the ledger may keep l for a while
	e = Event{Kind: EventEnd, Keys: slices.Clone(l.keys), Waited: o.waited, Held: o.held}
	switch {
	case l.ending == givenUp:
		e.Outcome, e.Err = OutcomeReleased, releaseErr
	case l.ending == detached:
		e.Outcome = OutcomeDetached
	case l.ending == expired && !o.wasRenewed:
		e.Outcome = OutcomeExpired
	default:
		e.Outcome, e.Err = OutcomeLost, l.whyEndedLocked()
	}
	return ctx, e
}

func (c *Client) observe(ctx context.Context, e Event) {
	defer func() {
		if failure := recover(); failure != nil {
			c.log.alert("the observer has panicked", "event", e.Kind, "keys", e.Keys, "panic", failure, "stack", string(debug.Stack()))
		}
	}()
	c.observer(ctx, e)
}
