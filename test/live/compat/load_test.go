//go:build compat

package compat

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ticketing/client"
	"ticketing/test/ecosystem/fencing"
	"ticketing/test/kit/require"
)

const (
	longestSetLease = 250 * time.Second
	jobID           = "job-1"
)

// load holds a lock and key sets until the test ends, while workers compete for another
// key and check mutual exclusion and the order of tokens.
type load struct {
	*deployment
	c         *client.Client
	workers   *fencing.Load
	held      *client.Lock
	heldSets  []*client.Set
	places    []*client.Lock    // of semaphores and shared locks, under rules 3
	forced    []uint64          // tokens that the history must have, under rules 3
	done      map[string]uint64 // tokens by key, of holders that are done, under rules 4
	job       client.Receipt    // the latest of the holder ID jobID, under rules 5
	keysUsed  int
	lastToken uint64
}

// grant is a *client.Lock or a *client.Set.
type grant interface {
	Token() uint64
	Lost() <-chan struct{}
}

func startLoad(d *deployment) *load {
	const clients, keys, hold = 3, 1, 40 * time.Millisecond
	t := d.t
	l := &load{deployment: d, c: d.client(), done: map[string]uint64{}}
	addrs := d.addrs()
	var err error
	require.Eventually(t, "the workers to connect", func() bool {
		l.workers, err = fencing.StartLoad(t.Context(), addrs, clients, keys, hold)
		return err == nil
	})
	t.Cleanup(func() { require.NoError(t, l.workers.Stop()) })
	l.held = l.hold(l.newKey)
	l.check()
	return l
}

// newKey is for one attempt, since an acquire that fails may still have taken its key.
func (l *load) newKey() string {
	l.keysUsed++
	return fmt.Sprint("held-", l.keysUsed)
}

func (l *load) holdAnotherSet() {
	l.t.Helper()
	require.Eventually(l.t, "a key set", func() bool {
		set, err := l.c.TryAcquireSet(l.t.Context(), []string{l.newKey(), l.newKey()}, client.WithLease(longestSetLease))
		if err != nil {
			return false
		}
		if set.Token() <= l.lastToken {
			l.t.Fatalf("token %d was granted after token %d", set.Token(), l.lastToken)
		}
		l.heldSets, l.lastToken = append(l.heldSets, set), set.Token()
		return true
	})
}

// useRules3 takes one more place of a semaphore and of a shared lock, and adds a record
// to the history.
func (l *load) useRules3() {
	l.t.Helper()
	for key, sharing := range map[string]client.AcquireOption{"semaphore": client.WithLimit(1000), "shared": client.Shared()} {
		l.places = append(l.places, l.hold(func() string { return key }, sharing, client.WithNote("load")))
	}
	lock := l.hold(l.newKey)
	require.Eventually(l.t, "a forced release", func() bool {
		request(l.t, l.leader().HTTP, fmt.Sprintf("POST /locks/release?key=%s&token=%d", lock.Key(), lock.Token()), adminHeader)
		l.settle()
		_, held := listed(l.deployment, lock.Key())
		return !held
	})
	l.forced = append(l.forced, lock.Token())
}

// useRules4 leaves one more key to a holder that is done. The client may have connected before the switch.
func (l *load) useRules4() {
	l.t.Helper()
	lock := l.hold(l.newKey)
	require.Eventually(l.t, "a release with a delay", func() bool {
		return l.c.ReleaseAfter(l.t.Context(), lock.Key(), lock.Token(), 10*time.Hour) == nil
	})
	l.done[lock.Key()] = lock.Token()
}

// useRules5 lets a job take the two free keys of a pool that also has the held lock, which may be from before
// the switch. Each later call must find that job's lock by its holder ID.
func (l *load) useRules5() {
	l.t.Helper()
	pool := []string{l.held.Key(), "pool-a", "pool-b"}
	before := l.job
	require.Eventually(l.t, "a lock with a holder ID", func() bool {
		var err error
		l.job, err = l.c.AcquireAs(l.t.Context(), jobID, pool, 10*time.Hour, client.WithTake(2), client.TryOnce())
		return err == nil
	})
	if !slices.Equal(l.job.Keys, pool[1:]) || before.Token != 0 && !l.job.EnteredAgain {
		l.t.Fatalf("the job has got %+v, after %+v", l.job, before)
	}
}

// hold acquires a lock for longer than any test, and asks for a key before each attempt.
func (l *load) hold(key func() string, options ...client.AcquireOption) (lock *client.Lock) {
	l.t.Helper()
	require.Eventually(l.t, "a lock to hold", func() bool {
		var err error
		lock, err = l.c.TryAcquire(l.t.Context(), key(), append(options, client.WithLease(10*time.Hour))...)
		return err == nil
	})
	return lock
}

func (l *load) checkHistory(n *node) {
	l.t.Helper()
	if len(l.forced) == 0 {
		return // release 1.0.0 has no such route
	}
	history := historyOf(n)
	for _, token := range l.forced {
		if !slices.ContainsFunc(history, func(e listedEnd) bool { return e.Token == token && e.Reason == "forced" }) {
			l.t.Fatalf("the history of node %d lacks the forced release of token %d: %+v", n.number, token, history)
		}
	}
}

// check verifies that locks are granted over both protocol versions, and none was lost.
func (l *load) check() {
	l.t.Helper()
	l.settle()
	goal := l.workers.Writes() + 3
	require.Eventually(l.t, "the workers to make progress", func() bool { return l.workers.Writes() >= goal })
	l.holdAnotherSet()
	rules := l.leader().status().Rules.Active
	if rules >= rules3 {
		l.useRules3()
	}
	if rules >= rules4 {
		l.useRules4()
	}
	if rules >= rules5 {
		l.useRules5()
	}
	require.Eventually(l.t, "a renewal of the held lock", func() bool {
		err := l.held.Keep(l.t.Context())
		if errors.Is(err, client.ErrLost) {
			l.t.Fatalf("the held lock: %v", err)
		}
		return err == nil
	})
	l.settle()
	for _, n := range l.running() {
		tokens, done := map[string][]uint64{}, map[string]uint64{}
		for _, lock := range locksOf(n) {
			tokens[lock.Key] = append(tokens[lock.Key], lock.Token)
			if lock.Done {
				done[lock.Key] = lock.Token
			}
		}
		if !maps.Equal(done, l.done) {
			l.t.Fatalf("node %d lists %v as done, want %v", n.number, done, l.done)
		}
		l.checkHeld(n, tokens, l.held, l.held.Key())
		for _, set := range l.heldSets {
			l.checkHeld(n, tokens, set, set.Keys()...)
		}
		for _, place := range l.places {
			l.checkHeld(n, tokens, place, place.Key())
		}
		for _, key := range l.job.Keys {
			if !slices.Equal(tokens[key], []uint64{l.job.Token}) {
				l.t.Fatalf("node %d has tokens %d for %s, want the job's, %d", n.number, tokens[key], key, l.job.Token)
			}
		}
		l.checkHistory(n)
	}
}

func (l *load) checkHeld(n *node, tokens map[string][]uint64, g grant, keys ...string) {
	l.t.Helper()
	select {
	case <-g.Lost():
		return // a set can't be renewed, and a very slow run outlasts its lease
	default:
	}
	for _, key := range keys {
		if !slices.Contains(tokens[key], g.Token()) {
			l.t.Fatalf("node %d has tokens %d for %s, want %d", n.number, tokens[key], key, g.Token())
		}
	}
}
