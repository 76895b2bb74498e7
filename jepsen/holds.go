package jepsen

import (
	"slices"
	"sync"
)

// holds is which nodes a fault holds that stops a process or its disk. While one
// does, the end of the process is that fault's doing.
type holds struct {
	mu   sync.Mutex
	held map[int]bool
	gone map[int]bool // ended by itself, which is known by now
}

func newHolds() *holds { return &holds{held: map[int]bool{}, gone: map[int]bool{}} }

// take holds all of nodes, or none if one is held already.
func (h *holds) take(nodes []int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.ContainsFunc(nodes, func(n int) bool { return h.held[n] }) {
		return false
	}
	for _, n := range nodes {
		h.held[n] = true
		delete(h.gone, n)
	}
	return true
}

func (h *holds) give(nodes []int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, n := range nodes {
		delete(h.held, n)
	}
}

// ended reports, once, that a node which nothing holds does not run.
func (h *holds) ended(n int, running func() bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.held[n] || h.gone[n] || running() {
		return false
	}
	h.gone[n] = true
	return true
}
