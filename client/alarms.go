package client

import (
	"container/heap"
	"sync"
	"sync/atomic"
	"time"
)

// alarms serves all deadlines of a Client with one timer: those of calls, of connections and of
// locks. The timer is replaced only for an alarm that is due before it fires anyway. Otherwise, setting
// and cancelling an alarm allocates nothing and leaves the timer alone. So the timer may fire for nothing.
//
// Its mu comes last in the lock order.
type alarms struct {
	now func() time.Duration

	mu      sync.Mutex
	pending alarmHeap
	wakeful int         // how many alarms in pending are wakeful
	timer   *time.Timer // calls fire; nil before the first alarm
	// firesAt is by Go's monotonic clock, which stands still during a suspend just as the timer
	// does. By the client's clock, a timer that was set before a suspend would seem to fire sooner
	// than it will.
	firesAt time.Time
	running bool // the timer is set for firesAt
	closed  bool // the Client is closed, so the timer stops with the last alarm
}

// alarm is a field of its owner. The mu of alarms guards at and position.
type alarm struct {
	owner    ringer
	at       time.Duration // by the client's clock
	position int32         // in the heap, from 1; 0 if it is not set
	isSet    atomic.Bool   // for its owner to read without mu; it is cleared before the alarm rings
}

// isWakeful reports whether a must ring soon after a suspend, as that of a lock must. Go's timers stand still
// during one, so while there is such an alarm, the timer looks at the clock every suspendCheck.
func (a *alarm) isWakeful() bool {
	_, isOfLock := a.owner.(*grant)
	return isOfLock
}

// ringer owns an alarm. ring must not block. It can run just after the alarm was cancelled or
// moved, so it has to look for itself at what is due.
type ringer interface{ ring() }

// set sets or moves a. now is the present time, which every caller has just read.
func (s *alarms) set(a *alarm, at, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.at = at; a.position > 0 {
		heap.Fix(&s.pending, int(a.position)-1)
	} else {
		heap.Push(&s.pending, a)
		s.count(a, 1)
	}
	s.startTimer(now)
}

// cancel unsets a, if it is set.
func (s *alarms) cancel(a *alarm) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.position > 0 {
		heap.Remove(&s.pending, int(a.position)-1)
		s.count(a, -1)
		s.stopIfUnused()
	}
}

func (s *alarms) count(a *alarm, n int) {
	a.isSet.Store(n > 0)
	if a.isWakeful() {
		s.wakeful += n
	}
}

// watchesLocks reports whether any lock has an alarm, since only those are wakeful.
func (s *alarms) watchesLocks() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.wakeful > 0
}

// startTimer makes the timer fire in time for the first alarm. The caller holds mu.
func (s *alarms) startTimer(now time.Duration) {
	if len(s.pending) == 0 {
		return
	}
	delay := max(s.pending[0].at-now, timerMin)
	if s.wakeful > 0 {
		delay = min(delay, suspendCheck)
	}
	// This comes before the timer is set. Otherwise the time for that would make it look late at each further call.
	firesAt := time.Now().Add(delay)
	switch {
	case s.timer == nil:
		s.timer = time.AfterFunc(delay, s.fire)
	case !s.running:
		s.timer.Reset(delay)
	case firesAt.Before(s.firesAt):
		// Resetting a running timer makes Go look through all timers of the processor when it is due. In a
		// program with thousands of timers, that costs more than all of the client's other work.
		s.timer.Stop()
		s.timer = time.AfterFunc(delay, s.fire)
	default:
		return
	}
	s.firesAt, s.running = firesAt, true
}

// fire rings the alarms that are due.
func (s *alarms) fire() {
	var due []ringer
	s.mu.Lock()
	now := s.now()
	for len(s.pending) > 0 && s.pending[0].at <= now {
		a := heap.Pop(&s.pending).(*alarm)
		s.count(a, -1)
		due = append(due, a.owner)
	}
	s.running = false
	s.startTimer(now)
	s.mu.Unlock()
	for _, owner := range due {
		owner.ring()
	}
}

// ringAll rings every alarm ahead of its time, and leaves it set. That is how calls and locks
// learn of an event that concerns them all, without another list of them.
func (s *alarms) ringAll() {
	s.mu.Lock()
	owners := make([]ringer, len(s.pending))
	for i, a := range s.pending {
		owners[i] = a.owner
	}
	s.mu.Unlock()
	for _, owner := range owners {
		owner.ring()
	}
}

// close lets go of the timer. Alarms still ring afterwards, because locks outlive their Client.
func (s *alarms) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.stopIfUnused()
}

func (s *alarms) stopIfUnused() {
	if s.closed && s.running && len(s.pending) == 0 {
		s.timer.Stop()
		s.running = false
	}
}

// alarmHeap is a heap.Interface with the earliest alarm first.
type alarmHeap []*alarm

func (h alarmHeap) Len() int           { return len(h) }
func (h alarmHeap) Less(i, j int) bool { return h[i].at < h[j].at }

func (h alarmHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].position = int32(i + 1)
	h[j].position = int32(j + 1)
}

func (h *alarmHeap) Push(x any) {
	*h = append(*h, x.(*alarm))
	x.(*alarm).position = int32(len(*h))
}

func (h *alarmHeap) Pop() any {
	last := len(*h) - 1
	a := (*h)[last]
	(*h)[last], *h, a.position = nil, (*h)[:last], 0
	return a
}
