package container

// Timer is the part of a record by which a DeadlineQueue sorts it. It must not change
// or move while the record is in the queue.
type Timer[I ~uint32] struct {
	At  uint64
	Seq uint64 // breaks ties

	// In a run, its neighbours. In the heap, prev is its position and next its own ID.
	prev, next I
}

func (a *Timer[I]) before(b *Timer[I]) bool { return a.At < b.At || a.At == b.At && a.Seq < b.Seq }

// DeadlineQueue sorts records by their Timers.
//
// Most clients ask for the same few leases and waits, so most deadlines come in a few
// ascending runs. A record that fits at the end of a run is added and removed in
// constant time. The others go into a heap.
type DeadlineQueue[I ~uint32] struct {
	timer    func(I) *Timer[I]
	runs     []sortedRun[I] // none is empty
	heap     Heap[I]
	frontier Heap[I] // scratch of EachDue
}

// sortedRun is records in ascending order, linked by their Timers.
type sortedRun[I ~uint32] struct {
	List[I]
	end *Timer[I] // that of Last
}

const runsMax = 8

// NewDeadlineQueue returns an empty queue. timer finds the Timer of a record.
func NewDeadlineQueue[I ~uint32](timer func(I) *Timer[I]) DeadlineQueue[I] {
	less := func(a, b I) bool { return timer(a).before(timer(b)) }
	moved := func(id I, position int) {
		t := timer(id)
		t.prev, t.next = I(position), id
	}
	return DeadlineQueue[I]{timer: timer, heap: Heap[I]{Less: less, moved: moved}, frontier: Heap[I]{Less: less}}
}

// Clear empties the queue without looking at its records.
func (q *DeadlineQueue[I]) Clear() { q.runs, q.heap.ids = nil, nil }

// Add adds a record, whose Timer is t.
func (q *DeadlineQueue[I]) Add(id I, t *Timer[I]) {
	var closest *sortedRun[I]
	for i := range q.runs {
		if r := &q.runs[i]; !t.before(r.end) && (closest == nil || closest.end.before(r.end)) {
			closest = r
		}
	}
	switch {
	case closest != nil:
		t.prev, t.next = closest.Last, 0
		closest.end.next = id
		closest.Last, closest.end = id, t
	case len(q.runs) < runsMax:
		t.prev, t.next = 0, 0
		q.runs = append(q.runs, sortedRun[I]{List[I]{id, id}, t})
	default:
		q.heap.Push(id)
	}
}

// Remove takes out a record, whose Timer is t.
func (q *DeadlineQueue[I]) Remove(id I, t *Timer[I]) {
	if t.next == id {
		q.heap.remove(int(t.prev))
		return
	}
	if t.prev != 0 {
		q.timer(t.prev).next = t.next
	}
	if t.next != 0 {
		q.timer(t.next).prev = t.prev
	}
	for i := range q.runs {
		switch run := &q.runs[i]; {
		case run.First == id && run.Last == id:
			*run = q.runs[len(q.runs)-1]
			q.runs = q.runs[:len(q.runs)-1]
			return
		case run.First == id:
			run.First = t.next
		case run.Last == id:
			run.Last, run.end = t.prev, q.timer(t.prev)
		}
	}
}

// First returns the record with the earliest timer, or 0.
func (q *DeadlineQueue[I]) First() (first I) {
	if q.heap.Len() > 0 {
		first = q.heap.ids[0]
	}
	for i := range q.runs {
		if id := q.runs[i].First; first == 0 || q.heap.Less(id, first) {
			first = id
		}
	}
	return first
}

// Next returns the earliest deadline.
func (q *DeadlineQueue[I]) Next() (at uint64, ok bool) {
	if first := q.First(); first != 0 {
		return q.timer(first).At, true
	}
	return 0, false
}

// EachDue calls f, in order, for the records that are due at now, until it returns
// false. It costs no more than the records that it visits. f must not use the queue.
func (q *DeadlineQueue[I]) EachDue(now uint64, f func(I) bool) {
	q.frontier.ids = q.frontier.ids[:0]
	offer := func(id I) {
		if id != 0 && q.timer(id).At <= now {
			q.frontier.Push(id)
		}
	}
	if q.heap.Len() > 0 {
		offer(q.heap.ids[0])
	}
	for _, run := range q.runs {
		offer(run.First)
	}
	for q.frontier.Len() > 0 {
		id := q.frontier.Pop()
		if !f(id) {
			return
		}
		t := q.timer(id)
		if t.next != id {
			offer(t.next)
			continue
		}
		for _, child := range q.heap.children(int(t.prev)) {
			offer(child)
		}
	}
}
