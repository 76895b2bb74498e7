package client

import (
	"context"
	"time"
)

// This file makes the context of a lock's work as reliable a check as Lock.Err. After a pause of the process, the work
// may well run before the alarm that would cancel that context.

// LockFromContext returns the lock under whose work ctx was made: that of the innermost call of Do, DoSet, Elect or
// Lock.Hold. It returns nil if there is none. Use it to pass the lock of Elect to Fenced.
func LockFromContext(ctx context.Context) *Lock {
	if h := innermostHolderOf(ctx); h != nil {
		return &h.lock.handle
	}
	return nil
}

func innermostHolderOf(ctx context.Context) *holder {
	h, _ := ctx.Value(innermostHolder{}).(*holder)
	return h
}

// Err and Done may take the mu of any lock, so the Client calls neither while it holds a mutex.
func (h *holder) Err() error {
	h.askClock()
	return h.Context.Err()
}

func (h *holder) Done() <-chan struct{} {
	h.askClock()
	return h.Context.Done()
}

// askClock cancels the work if that is due, also because of a lock further out.
func (h *holder) askClock() {
	for ; h != nil && h.Context.Err() == nil; h = innermostHolderOf(h.parent.Context) {
		l := h.lock
		now := l.pool.client.now()
		if now < time.Duration(h.safeUntil.Load()) {
			continue
		}
		l.mu.Lock()
		if l.leftAt(now) > 0 {
			l.advanceStop(now)
		}
		h.safeUntil.Store(int64(l.until - l.stopBefore()))
		l.mu.Unlock()
	}
}

// plainParent is the context that a call of hold was given, with a Done that asks no clock. Package context calls that
// when the work is cancelled, which happens under the lock's mu.
type plainParent struct {
	context.Context
	done <-chan struct{}
}

func (p *plainParent) Done() <-chan struct{} { return p.done }
