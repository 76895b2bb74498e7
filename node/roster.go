package node

import "container/heap"

// roster shares a service among its entries in equal parts, by bytes: it is weighted fair queueing with
// equal weights. Each entry is due when it would have had its next piece if all were served side by side.
// So one that joins with a small piece comes before those that have been waiting with large ones, and a
// stream of such newcomers still moves the clock on, and starves nobody.
type roster[T any] struct {
	clock   uint64 // how many bytes an entry has had that has always been there
	entries rosterHeap[T]
}

type rosterEntry[T any] struct {
	due   uint64
	value T
}

func (r *roster[T]) empty() bool { return len(r.entries) == 0 }

// join adds an entry whose first piece has that size.
func (r *roster[T]) join(value T, bytes int) {
	heap.Push(&r.entries, rosterEntry[T]{r.clock + uint64(bytes), value})
}

// first returns the entry whose turn it is.
func (r *roster[T]) first() T { return r.entries[0].value }

// served ends the turn of the first entry, which has had a piece of that size. If it stays, its next
// piece is taken to be as large.
func (r *roster[T]) served(bytes int, stays bool) {
	e, size := &r.entries[0], uint64(bytes)
	began := e.due - min(size, e.due)
	r.clock = max(r.clock, min(e.due, max(began, r.clock+size/uint64(len(r.entries))+1)))
	if e.due += size; stays {
		heap.Fix(&r.entries, 0)
	} else {
		heap.Pop(&r.entries)
	}
}

// rosterHeap is a heap.Interface with the entry that is due soonest first.
type rosterHeap[T any] []rosterEntry[T]

func (h rosterHeap[T]) Len() int           { return len(h) }
func (h rosterHeap[T]) Less(i, j int) bool { return h[i].due < h[j].due }
func (h rosterHeap[T]) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *rosterHeap[T]) Push(x any)        { *h = append(*h, x.(rosterEntry[T])) }

func (h *rosterHeap[T]) Pop() any {
	last := len(*h) - 1
	(*h)[last], *h = rosterEntry[T]{}, (*h)[:last]
	return nil
}
