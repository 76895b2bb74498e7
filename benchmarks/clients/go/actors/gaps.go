package main

import (
	"sync"
	"time"
)

// gaps finds the longest time without a grant. It is safe for concurrent use.
type gaps struct {
	mu      sync.Mutex
	last    time.Time // of the latest grant, or at first the beginning of the measurement
	longest time.Duration
}

func (g *gaps) granted(at time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if at.Before(g.last) { // another caller has read the clock later, but got here first
		return
	}
	g.longest = max(g.longest, at.Sub(g.last))
	g.last = at
}

// longestUntil includes the time since the latest grant, or an outage that never ends would not count.
func (g *gaps) longestUntil(end time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(g.longest, end.Sub(g.last))
}
