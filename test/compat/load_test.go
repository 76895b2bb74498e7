//go:build compat

package compat

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/client"
	"ticketing/test/register"
)

const (
	pace = 20 * time.Millisecond
	// workLease is short because a grant whose response was lost blocks its key that long.
	workLease       = 2 * time.Second
	longestSetLease = 250 * time.Second
)

// load holds a lock and a key set until the test ends, while workers compete for other
// keys over both protocol versions and check mutual exclusion and the order of tokens.
type load struct {
	*deployment
	c         *client.Client
	held      *client.Lock
	heldSet   *client.Set
	lastToken atomic.Uint64   // of some grant that has been received
	turns     [2]atomic.Int64 // completed with one key, and with a key set
}

// grant is a *client.Lock or a *client.Set.
type grant interface {
	Token() uint64
	Lost() <-chan struct{}
	Release(context.Context) error
}

func startLoad(d *deployment) *load {
	l := &load{deployment: d, c: d.client()}
	l.hold()
	ctx, counter := d.t.Context(), register.New("counter")
	options := []client.AcquireOption{client.WithLease(workLease), client.WithWait(time.Second)}
	one := func() (grant, error) { return l.c.Acquire(ctx, counter.Key(), options...) }
	set := func() (grant, error) { return l.c.AcquireSet(ctx, []string{counter.Key(), "other"}, options...) }
	var workers sync.WaitGroup
	for range 2 {
		workers.Go(func() { l.work(counter, one, &l.turns[0]) })
		workers.Go(func() { l.work(counter, set, &l.turns[1]) })
	}
	d.t.Cleanup(func() {
		workers.Wait()
		must(d.t, counter.Broken())
	})
	l.check()
	return l
}

// hold takes new keys for each attempt, since one that fails may still have taken its own.
func (l *load) hold() {
	attempt := 0
	await(l.t, "the locks to hold", func() bool {
		attempt++
		key := fmt.Sprint("held-", attempt)
		var errLock, errSet error
		l.held, errLock = l.c.TryAcquire(l.t.Context(), key, client.WithLease(10*time.Hour))
		l.heldSet, errSet = l.c.TryAcquireSet(l.t.Context(), []string{key + "a", key + "b"}, client.WithLease(longestSetLease))
		return errLock == nil && errSet == nil
	})
}

func (l *load) work(counter *register.Register, acquire func() (grant, error), turns *atomic.Int64) {
	for ctx := l.t.Context(); ctx.Err() == nil; time.Sleep(pace) {
		earlier := l.lastToken.Load()
		g, err := acquire()
		if errors.Is(err, client.ErrProtocol) || errors.Is(err, client.ErrAuth) {
			l.t.Errorf("acquire: %v", err)
			return
		}
		if err != nil {
			continue // expected during restarts; check demands progress
		}
		if g.Token() <= earlier {
			l.t.Errorf("token %d was granted after token %d", g.Token(), earlier)
		}
		l.lastToken.Store(g.Token())
		if value, ok := counter.Enter(g.Token(), g.Lost()); ok {
			time.Sleep(pace) // the work, during which a second holder would show
			if counter.Leave(g.Token(), value+1) {
				turns.Add(1)
			}
		}
		_ = g.Release(ctx) // or else the lease expires
	}
}

// check waits for the workers to make progress, and verifies that no lock was lost.
func (l *load) check() {
	l.t.Helper()
	l.settle()
	for i := range l.turns {
		goal := l.turns[i].Load() + 2 // the first may have begun earlier
		await(l.t, "the workers to make progress", func() bool { return l.turns[i].Load() >= goal })
	}
	await(l.t, "a renewal of the held lock", func() bool {
		err := l.held.Keep(l.t.Context())
		if errors.Is(err, client.ErrLost) {
			l.t.Fatalf("the held lock: %v", err)
		}
		return err == nil
	})
	for _, n := range l.running() {
		l.checkHeld(n, l.held, l.held.Key())
		l.checkHeld(n, l.heldSet, l.heldSet.Keys()...)
	}
}

func (l *load) checkHeld(n *node, g grant, keys ...string) {
	l.t.Helper()
	tokens := map[string]uint64{}
	for _, lock := range locksOf(n) {
		tokens[lock.Key] = lock.Token
	}
	select {
	case <-g.Lost():
		return // a set can't be renewed, and a very slow run outlasts its lease
	default:
	}
	for _, key := range keys {
		if tokens[key] != g.Token() {
			l.t.Fatalf("node %d has token %d for %s, want %d", n.number, tokens[key], key, g.Token())
		}
	}
}
