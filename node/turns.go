package node

import "container/heap"

// turns decides which queue is served next. The queues are the leaves of a tree of shares:
//
//	root ─┬─ renewals ── tenant ── a connection's queue of renewals
//	      └─ others ──── tenant ── a connection's queue of other commands
//
// Each share divides the bytes that it is served equally among those of its children that have a run ready.
type turns struct {
	root     share
	renewals half
	others   half
	paused   []*share // they get no turn until the next entry is applied
}

// half is a child of the root.
type half struct {
	share
	tenants map[string]*share // by the secret's name
}

// share is a node of the tree in turns. It serves its children by fair queueing.
//
// Imagine that all children were served at once, at equal rates. The share's virtual time is the number of bytes that
// each of them would have had by now. A child's next run would begin at one virtual time, and finish at that time plus
// its size. The child whose run would finish first has the turn.
//
// For example, at the virtual time 0, a thousand connections each have a run of 4,000 bytes, and another has one of 40.
// That one would finish first, so it goes first. Each turn advances the virtual time, so a stream of small runs cannot
// starve the large ones: once the time has reached 4,000, every new run would finish after them.
type share struct {
	// These say where the share stands among the children of its parent.
	parent        *share
	virtualStart  uint64
	virtualFinish uint64
	waiting       bool // it waits for a turn, so it is in parent.children
	index         int  // where it is in parent.children
	paused        bool // it is in turns.paused

	// A queue has runs. Any other share has children.
	runs        []*run    // oldest first
	children    shareHeap // those that wait for a turn
	virtualTime uint64
	remainder   int // served bytes that have not advanced virtualTime yet, because they did not divide among the children
}

func newTurns() *turns {
	t := new(turns)
	t.renewals = half{share: share{parent: &t.root}, tenants: map[string]*share{}}
	t.others = half{share: share{parent: &t.root}, tenants: map[string]*share{}}
	return t
}

// tenant returns the share of a secret's name in this half.
func (h *half) tenant(name string) *share {
	if h.tenants[name] == nil {
		h.tenants[name] = &share{parent: &h.share}
	}
	return h.tenants[name]
}

// ready reports whether s could use a turn now.
func (s *share) ready() bool {
	if len(s.runs) > 0 {
		return !s.runs[0].waitsForRenewals()
	}
	return len(s.children) > 0 && !s.paused
}

// next returns the run whose turn it is within s, which must be ready.
func (s *share) next() *run {
	for len(s.runs) == 0 {
		s = s.children[0]
	}
	return s.runs[0]
}

// join lets s wait for a turn if it is ready, and does the same for the shares above it.
func (s *share) join() {
	for ; s.parent != nil && !s.waiting && s.ready(); s = s.parent {
		s.virtualStart = s.parent.virtualTime
		s.virtualFinish = s.virtualStart + uint64(len(s.next().commands))
		heap.Push(&s.parent.children, s)
	}
}

// leave ends the wait of s for a turn, and that of each share above it in which nothing else waits.
func (s *share) leave() {
	for ; s.waiting; s = s.parent {
		heap.Remove(&s.parent.children, s.index)
		if len(s.parent.children) > 0 {
			return
		}
	}
}

// charge ends the turn of the queue s, in which it was served so many bytes. The queue and each share above it then wait
// for their next turn, if they are still ready.
func (s *share) charge(bytes int) {
	for ; s.parent != nil; s = s.parent {
		s.virtualStart += uint64(bytes)
		s.parent.advance(bytes, s.virtualStart)
		if s.ready() {
			s.virtualFinish = s.virtualStart + uint64(len(s.next().commands))
			heap.Fix(&s.parent.children, s.index)
		} else {
			heap.Remove(&s.parent.children, s.index)
		}
	}
}

// advance moves the virtual time on by each child's part of the bytes that one of them was served, but not beyond the
// finish of that child's run. If the time ran ahead of the runs, they would fall further and further behind it, and a new
// child would wait for them all. As it is, a new child waits for at most one run of each other child.
func (s *share) advance(bytes int, finish uint64) {
	bytes += s.remainder
	s.remainder = bytes % len(s.children)
	next := min(s.virtualTime+uint64(bytes/len(s.children)), finish)
	s.virtualTime = max(s.virtualTime, next)
}

// pause gives s no turn until resume is called.
func (t *turns) pause(s *share) {
	if !s.paused {
		s.leave()
		s.paused = true
		t.paused = append(t.paused, s)
	}
}

func (t *turns) resume() {
	for _, s := range t.paused {
		s.paused = false
		s.join()
	}
	t.paused = nil
}

// shareHeap is a heap.Interface with the lowest virtualFinish first. It keeps share.waiting and share.index up to date.
type shareHeap []*share

func (h shareHeap) Len() int           { return len(h) }
func (h shareHeap) Less(i, j int) bool { return h[i].virtualFinish < h[j].virtualFinish }

func (h shareHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index = i
	h[j].index = j
}

func (h *shareHeap) Push(x any) {
	s := x.(*share)
	s.waiting = true
	s.index = len(*h)
	*h = append(*h, s)
}

func (h *shareHeap) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	s.waiting = false
	(*h)[last] = nil
	*h = (*h)[:last]
	return s
}
