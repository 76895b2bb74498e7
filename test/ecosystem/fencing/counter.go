// Package fencing is the resource that locks protect in tests and the demo: a
// counter that holders read and later write back, incremented. It rejects stale
// tokens and detects violations of mutual exclusion.
package fencing

import (
	"fmt"
	"sync"
)

// FencedCounter is guarded by the lock on one key. Any goroutine may call it.
type FencedCounter struct {
	key string

	mu      sync.Mutex
	highest uint64          // the highest accepted token
	inside  uint64          // token of the increment in progress; 0: none
	lost    <-chan struct{} // closed when that holder's lease may have expired
	value   int
	writes  int
	err     error // the first violation
}

// New returns a counter at 0, protected by the lock on key.
func New(key string) *FencedCounter { return &FencedCounter{key: key} }

// Key is the key of the lock.
func (c *FencedCounter) Key() string { return c.key }

// Begin starts an increment and returns the current value. lost is closed when the
// holder's lease may have expired. If it is closed already, or a higher token has
// been seen, ok is false and the holder must stop.
func (c *FencedCounter) Begin(token uint64, lost <-chan struct{}) (value int, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case isClosed(lost):
		return 0, false
	case token < c.highest:
		c.violationf("token %d comes after %d, and its lease has not expired", token, c.highest)
		return 0, false
	case token == c.highest:
		c.violationf("token %d was granted twice", token)
	case c.inside != 0 && !isClosed(c.lost):
		c.violationf("granted with token %d while the holder of %d still has a valid lease", token, c.inside)
	}
	c.highest, c.inside, c.lost = token, token, lost
	return c.value, true
}

// Commit writes value, one more than Begin returned. It reports false, and writes
// nothing, if a higher token has been seen or the lease may have expired.
func (c *FencedCounter) Commit(token uint64, value int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if token < c.highest {
		return false
	}
	c.inside = 0
	if isClosed(c.lost) {
		return false
	}
	if value != c.value+1 {
		c.violationf("the holder of %d writes %d over %d: an update is lost", token, value, c.value)
	}
	c.value = value
	c.writes++
	return true
}

// Writes returns the number of committed increments.
func (c *FencedCounter) Writes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writes
}

// Err returns the first violation: two holders at once, a token granted twice or
// out of order, or a lost update.
func (c *FencedCounter) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

func (c *FencedCounter) violationf(format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%s: %s", c.key, fmt.Sprintf(format, args...))
	}
}

func isClosed(lost <-chan struct{}) bool {
	select {
	case <-lost:
		return true
	default:
		return false
	}
}
