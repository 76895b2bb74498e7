package node

import (
	"container/heap"
	"slices"

	"ticketing/lock"
)

// turns decides which queue is served next. The queues are the leaves of a tree of shares:
//
//	root ─┬─ renewals ── tenant ── grant ── connection
//	      └─ others ──── tenant ── connection
//
// A tenant is a secret's name. The children of a share get equal numbers of bytes while they have commands.
type turns struct {
	root, renewals, others share
	shares                 map[shareID]*share // all other shares; each exists only while it has runs
	paused                 []*share           // shares that get no turn until the next entry is applied
}

// share is a node of the tree in turns. It serves its children by fair queueing, with a clock that counts bytes in
// place of time. A child is due when its next run would end if all children were served at once, at equal rates. The
// child that is due first has the turn. So a new child with a small run goes before children with large runs. The bytes
// that are served advance the clock, so a stream of new children cannot starve the others.
type share struct {
	shareID
	used   uint64 // the time on the parent's clock at which the share's next run begins
	due    uint64 // the time at which that run ends
	listed bool   // the share is in parent.children
	paused bool   // the share is in turns.paused
	// debt is how many bytes of Expires are still to be charged to the share. While it has a debt, each byte that it is
	// served is charged twice. If the debt were charged all at once, the share would get no turn for that many bytes,
	// and its light clients would have to wait.
	debt int

	clock    uint64 // how many bytes a child would have been served by now, if it had always had runs
	leftover int    // served bytes that have not advanced the clock yet, because they did not divide among the children
	children shareHeap
	runs     []*run // oldest first; only a leaf, which is a queue, has any
}

type shareID struct {
	parent *share
	tenant string
	number uint64 // a token or a connection
}

func (t *turns) child(id shareID) *share {
	s := t.shares[id]
	if s == nil {
		s = &share{shareID: id}
		t.shares[id] = s
	}
	return s
}

// queue returns the queue for a connection's renewals of one token. For token 0, it returns the queue for the
// connection's other commands.
func (t *turns) queue(tenant string, token uint64, conn lock.Conn) *share {
	if token == 0 {
		return t.child(shareID{t.child(shareID{&t.others, tenant, 0}), "", uint64(conn)})
	}
	return t.child(shareID{t.child(shareID{t.child(shareID{&t.renewals, tenant, 0}), "", token}), "", uint64(conn)})
}

func (s *share) hasRuns() bool { return len(s.runs) > 0 || len(s.children) > 0 }

// isForRenewals reports whether the queue s is in the renewals' share. There its parent is a grant,
// whose number is a token. Elsewhere its parent is a tenant, whose number is 0.
func (s *share) isForRenewals() bool { return s.parent.number != 0 }

// next returns the run whose turn it is within s, which must have one.
func (s *share) next() *run {
	for len(s.runs) == 0 {
		s = s.children[0]
	}
	return s.runs[0]
}

// join adds s, which must have runs, to the children of its parent, and does the same for the shares above it.
func (s *share) join() {
	for ; s.parent != nil && !s.listed && !s.paused; s = s.parent {
		s.listed, s.used, s.due = true, s.parent.clock, s.parent.clock+uint64(len(s.next().commands))
		heap.Push(&s.parent.children, s)
	}
}

// served ends the turn of r, and charges the bytes that were taken from it to each share above it. If commands are
// left in r, they wait for a quota, and their tenant is paused.
func (t *turns) served(r *run, bytes int) {
	if s := r.queue; len(r.commands) == 0 {
		s.runs[0], s.runs = nil, s.runs[1:]
	} else {
		s.parent.paused, t.paused = true, append(t.paused, s.parent)
	}
	for s := r.queue; s.parent != nil; s = s.parent {
		p := s.parent
		repaid := min(bytes, s.debt)
		s.used, s.debt = s.used+uint64(bytes+repaid), s.debt-repaid
		// If the children were served at once, each would get an equal part of the bytes, so the clock advances by that
		// part, but not beyond the end of this run. If it ran faster, many large runs would be due before a light client.
		charged, children := p.leftover+bytes+repaid, len(p.children)
		p.clock, p.leftover = max(p.clock, min(s.used, p.clock+uint64(charged/children))), charged%children
		s.listed = s.hasRuns() && !s.paused
		if s.listed {
			s.due = s.used + uint64(len(s.next().commands))
			heap.Fix(&p.children, 0)
			continue
		}
		heap.Pop(&p.children)
		if !s.paused {
			delete(t.shares, s.shareID)
		}
	}
}

// pause gives s no turn until the next entry is applied.
func (t *turns) pause(s *share) {
	if s.listed {
		heap.Remove(&s.parent.children, slices.Index(s.parent.children, s))
		s.listed, s.paused, t.paused = false, true, append(t.paused, s)
	}
}

func (t *turns) resume() {
	for _, s := range t.paused {
		s.paused = false
		s.join()
	}
	t.paused = nil
}

// shareHeap is a heap.Interface with the share that is due soonest first.
type shareHeap []*share

func (h shareHeap) Len() int           { return len(h) }
func (h shareHeap) Less(i, j int) bool { return h[i].due < h[j].due }
func (h shareHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *shareHeap) Push(x any)        { *h = append(*h, x.(*share)) }

func (h *shareHeap) Pop() any {
	*h = slices.Delete(*h, len(*h)-1, len(*h))
	return nil
}
