package client

import (
	"context"
	"sync"
	"time"
)

// tenure is what a holder may believe of a grant.
type tenure struct {
	now   func() time.Duration
	token uint64
	lease uint16 // seconds
	lost  chan struct{}

	mu    sync.Mutex
	until time.Duration // end of what may be believed, by the client's clock
	over  bool          // lost is closed
	watch *time.Timer   // looks at the clock; calls look
}

// Token returns the fencing token, which is higher than that of every earlier
// grant of any key.
func (t *tenure) Token() uint64 { return t.token }

// Lost returns a channel that is closed as soon as the lock is no longer
// guaranteed to be held: just before its lease can expire on the server, when a
// renewal finds it gone, or on Release. After the machine resumes from suspend,
// this can be up to a second late.
func (t *tenure) Lost() <-chan struct{} { return t.lost }

// begin is called once: the lease began at since or later.
func (t *tenure) begin(c *Client, token uint64, lease uint16, since time.Duration) {
	t.now, t.token, t.lease, t.lost = c.now, token, lease, make(chan struct{})
	t.mu.Lock()
	defer t.mu.Unlock()
	t.until = since + surely(lease)
	t.watch = time.AfterFunc(min(t.until-t.now(), suspendCheck), t.look)
}

// surely is the part of a lease that drift can't take away.
func surely(lease uint16) time.Duration {
	d := seconds(lease)
	return d - (d*2*DriftPPM+1e6+DriftPPM-1)/(1e6+DriftPPM)
}

// left is how long the grant may still be believed in; 0 or less when it is over.
func (t *tenure) left() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.over {
		return 0
	}
	return t.until - t.now()
}

// believe takes in that the lease was renewed, at since or later. It is false if the
// tenure is over all the same: the machine may have been suspended meanwhile.
func (t *tenure) believe(since time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.until = max(t.until, since+surely(t.lease))
	return !t.over && t.now() < t.until
}

// look ends the tenure when its time has come.
func (t *tenure) look() {
	left := t.left()
	if left <= 0 {
		t.finish()
		return
	}
	t.watch.Reset(min(left, suspendCheck))
}

// finish ends the tenure for its holder.
func (t *tenure) finish() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.over {
		t.over = true
		t.watch.Stop()
		close(t.lost)
	}
}

// awaitEnd returns once the tenure (ErrLost) or ctx (nil) is over.
func (t *tenure) awaitEnd(ctx context.Context) error {
	select {
	case <-t.lost:
		return ErrLost
	case <-ctx.Done():
		return nil
	}
}

// hold runs work, and guard beside it: an error of guard ends the context of
// work, which ends guard in its turn.
func hold(ctx context.Context, work, guard func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var guarding sync.WaitGroup
	guarding.Go(func() {
		if err := guard(ctx); err != nil {
			cancel(err)
		}
	})
	defer guarding.Wait()
	defer cancel(nil)
	return work(ctx)
}
