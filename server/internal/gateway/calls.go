package gateway

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"ticketing/client"
	"ticketing/internal/sleep"
	"ticketing/server/internal/admin"
)

var errLeaseOver = unavailable.errorf("the lease ran out before it could be reported: repeat the call, or use a longer lease")

func (c *call) acquire(ctx context.Context) error {
	lock, err := c.queue(ctx)
	switch {
	case errors.Is(err, client.ErrTimeout):
		return c.heldError(ctx)
	case err != nil:
		return err
	}
	body := grant{Key: c.key, Token: lock.Token(), Warning: c.warning(), AbandonedTokens: c.abandonedTokens(ctx)}
	body.LeaseS = seconds(lock.Remaining()) // only now, because the lookup takes time
	if c.limit > 1 {
		body.Place = new(lock.Place())
	}
	// The caller may have left, or lost its right, during the wait.
	if err = cmp.Or(c.r.Context().Err(), c.checkRight()); err == nil && body.LeaseS <= 0 {
		err = errLeaseOver
	}
	if err != nil || !c.respond(http.StatusOK, body) {
		_ = lock.Release(context.WithoutCancel(ctx)) // if this fails, the lease expires
	}
	return err
}

// queue asks for the lock.
func (c *call) queue(ctx context.Context) (*client.Lock, error) {
	options := []client.AcquireOption{client.WithLease(c.lease), client.WithNote(c.note), client.WithLimit(max(c.limit, 1))}
	if c.shared {
		options = append(options, client.Shared())
	}
	if c.wait == 0 {
		return c.client.TryAcquire(ctx, c.key, options...)
	}
	cfg := &c.g.cfg
	defer c.g.waiting.Add(-1)
	if c.g.waiting.Add(1) > int64(cfg.MaxWaiting) {
		return nil, c.refuse(busy.errorf("%d calls are already waiting on this node (--max-http-waiters)", cfg.MaxWaiting))
	}
	c.afterResponse = append(c.afterResponse, admin.LongLived(c.r))
	if !cfg.Node.BorrowDescriptor() {
		return nil, c.refuse(busy.errorf("this node's limit on open files allows no more waiting calls (ulimit -n)"))
	}
	c.afterResponse = append(c.afterResponse, cfg.Node.ReturnDescriptor)
	return c.client.Acquire(ctx, c.key, append(options, client.WithWait(c.wait))...)
}

// warning appears in answers that come in time, because a proxy's timeout leaves no
// chance to explain it.
func (c *call) warning() string {
	if c.wait < proxyTimeout {
		return ""
	}
	return "many proxies and HTTP clients end a call after 60 s: raise their timeouts, or use wait=50s and repeat after 409"
}

func (c *call) heldError(ctx context.Context) error {
	if state, _ := c.g.cfg.Node.State(ctx); state.WaitingPeriod > 0 {
		err := held.errorf("%v", &client.WaitingPeriodError{Remaining: state.WaitingPeriod.Round(time.Second)})
		err.WaitingPeriodS = state.WaitingPeriod.Seconds()
		return err
	}
	err := held.errorf("the key is held, or others are waiting for it")
	err.holder, err.Warning = c.findHolder(ctx), c.warning()
	err.AbandonedTokens = c.abandonedTokens(ctx) // after findHolder, which waits for a lagging node
	return cmp.Or(c.checkRight(), error(err))
}

// findHolder returns nil if this node knows of none.
func (c *call) findHolder(ctx context.Context) *holder {
	for lookups := 1; ; lookups++ {
		if locks, _ := c.g.cfg.Node.Locks(ctx, admin.Query{Key: c.key, Limit: 1}); len(locks) > 0 {
			l := &locks[0]
			return &holder{l.Client, l.HeldS, l.RemainingS, l.Holders, l.Waiters, l.Done}
		}
		if lookups == holderLookups || !sleep.For(ctx, holderPause) {
			return nil
		}
	}
}

func (c *call) renew(ctx context.Context) error {
	sent := time.Now()
	if err := c.client.Keep(ctx, c.key, c.token, c.lease); err != nil {
		return err
	}
	elapsed := max(time.Since(sent), time.Since(sent.Round(0))) // only the wall clock counts a suspend
	drift := c.lease / (1e6 / (2 * client.DriftPPM))
	left := seconds(c.lease - drift - elapsed)
	if left <= 0 {
		return errLeaseOver
	}
	c.respond(http.StatusOK, grant{Key: c.key, Token: c.token, LeaseS: left})
	return nil
}

func (c *call) release(ctx context.Context) error {
	var err error
	switch {
	case c.after == 0:
		err = c.client.Release(ctx, c.key, c.token)
	case c.g.upstream.detailed(ctx):
		err = c.client.ReleaseAfter(ctx, c.key, c.token, c.after)
	default:
		return errNotDetailed
	}
	// If the answer to a try was lost, that try is most likely what released the lock.
	unconfirmed := errors.Is(err, client.ErrNotHeld) && errors.Is(err, client.ErrUnknownOutcome)
	if err != nil && !unconfirmed {
		return err
	}
	c.respond(http.StatusOK, released{c.key, unconfirmed})
	return nil
}

// seconds rounds down to a millisecond.
func seconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }
