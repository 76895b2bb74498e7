package benchmarks

import (
	"fmt"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// pace is the schedule of an open loop: evenly spaced start times, whatever the server
// does. A pair that cannot begin on time begins as soon as it can, and its latency
// counts from its scheduled start.
type pace struct {
	interval float64 // nanoseconds from a pair to the next
	first    float64 // when the first is to begin, by the worker's clock
	begun    uint64
	end      int64         // no pair is scheduled from here on
	free     ring[slotRef] // oldest first, so that connections take turns

	full      bool  // the last turn left no slot free
	fullUntil int64 // when that was last so
	lag       int64 // of the pair that began last

	late, noSlot, skipped uint64 // see Result
}

// paced divides the rate among the workers, and interleaves their schedules.
func (c *Config) paced(workers []*worker) {
	between := float64(time.Second) / c.Rate
	for i, w := range workers {
		w.pace = &pace{
			interval: between * float64(len(workers)), first: between*float64(i) - float64(c.WarmUp), end: int64(c.For),
			free: newRing[slotRef](c.Pipeline * len(w.conns)),
		}
		for slot := range c.Pipeline {
			for _, cn := range w.conns {
				w.pace.free.push(slotRef{cn, slot})
			}
		}
	}
}

// next is when the next pair is to begin.
func (p *pace) next() int64 { return int64(p.first + float64(p.begun)*p.interval) }

// over reports whether all pairs of the run have begun.
func (p *pace) over() bool { return p.next() >= p.end }

// beginDue begins the pairs that are due, as far as slots are free.
func (w *worker) beginDue(now int64) {
	p := w.pace
	if p.full {
		p.fullUntil = now
	}
	for ; p.next() <= now && !p.over() && p.free.n > 0; p.begun++ {
		due := p.next()
		if p.lag = now - due; p.lag > int64(lateAfter) && due >= 0 {
			p.late++
			if due < p.fullUntil {
				p.noSlot++
			}
		}
		at, _ := p.free.pop()
		w.flushLater(at.c)
		at.c.begin(at.slot, due)
	}
	p.full = p.free.n == 0
}

// skipRest drops the pairs that never began, and records how long they have been due.
func (w *worker) skipRest(now int64) {
	for p := w.pace; !p.over(); p.begun++ {
		p.skipped++
		w.recorder.add(now - p.next())
	}
}

// removeTimerSlack makes the calling thread's waits end on time, not 50 µs later.
func removeTimerSlack() error {
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("prctl: %w", err)
	}
	return nil
}

// epollWait waits for events, or until d has passed, to the nanosecond.
func epollWait(poll int, events []syscall.EpollEvent, d time.Duration) (int, error) {
	timeout := unix.NsecToTimespec(int64(d))
	n, _, errno := syscall.Syscall6(unix.SYS_EPOLL_PWAIT2, uintptr(poll), uintptr(unsafe.Pointer(&events[0])),
		uintptr(len(events)), uintptr(unsafe.Pointer(&timeout)), 0, 0)
	if errno == 0 || errno == syscall.EINTR {
		return max(int(n), 0), nil
	}
	return 0, fmt.Errorf("epoll_pwait2 (Linux 5.11 or newer): %w", errno)
}

// ring is a queue of fixed capacity.
type ring[T any] struct {
	slots []T
	head  int
	n     int
}

func newRing[T any](size int) ring[T] { return ring[T]{slots: make([]T, size)} }

func (r *ring[T]) push(v T) {
	if r.n == len(r.slots) {
		panic(fmt.Sprintf("BUG: more than %d in a ring", r.n))
	}
	r.slots[(r.head+r.n)%len(r.slots)] = v
	r.n++
}

func (r *ring[T]) clear() { r.n = 0 }

// at returns the item that has i older ones.
func (r *ring[T]) at(i int) T { return r.slots[(r.head+i)%len(r.slots)] }

// pop takes the oldest; false if there is none.
func (r *ring[T]) pop() (v T, ok bool) {
	if r.n == 0 {
		return v, false
	}
	v = r.slots[r.head]
	r.head = (r.head + 1) % len(r.slots)
	r.n--
	return v, true
}
