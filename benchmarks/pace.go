package benchmarks

import (
	"fmt"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// pace is the schedule of an open loop: the times at which pairs are to begin,
// evenly spread, whatever the server does meanwhile. A pair that can't begin when
// it should, since all slots are taken or the generator was late, begins as soon
// as it can and counts from when it should have: what others wait for while a
// server stops is in its latencies.
type pace struct {
	interval float64 // nanoseconds from a pair to the next
	first    float64 // when the first is to begin, by the worker's clock
	begun    uint64
	end      int64          // no pair is to begin from here on
	free     ring[freeSlot] // oldest first, so that connections take turns
	touched  []*conn        // have something to write
}

type freeSlot struct {
	c    *conn
	slot int
}

// paced gives each worker its part of the rate, and all slots to its pace. The
// pairs of the workers fall between each other.
func (c *Config) paced(workers []*worker) {
	between := float64(time.Second) / c.Rate
	for i, w := range workers {
		w.pace = &pace{
			interval: between * float64(len(workers)), first: between * float64(i), end: int64(c.For),
			free: newRing[freeSlot](c.Pipeline * len(w.conns)),
		}
		for slot := range c.Pipeline {
			for _, cn := range w.conns {
				w.pace.free.push(freeSlot{cn, slot})
			}
		}
	}
}

// next is when the next pair is to begin.
func (p *pace) next() int64 { return int64(p.first + float64(p.begun)*p.interval) }

// over tells whether all pairs of the run have begun.
func (p *pace) over() bool { return p.next() >= p.end }

// begin begins what should have begun by now and can, and writes it.
func (p *pace) begin(now int64) error {
	for p.next() <= now && !p.over() {
		at, ok := p.free.pop()
		if !ok {
			break
		}
		at.c.begin(at.slot, p.next())
		p.begun++
		if !at.c.touched {
			at.c.touched = true
			p.touched = append(p.touched, at.c)
		}
	}
	for _, c := range p.touched {
		c.touched = false
		if err := c.flush(); err != nil {
			return err
		}
	}
	p.touched = p.touched[:0]
	return nil
}

// pause is how long there is nothing to begin, and at most most.
func (p *pace) pause(now int64, most time.Duration) time.Duration {
	if p.free.n == 0 || p.over() {
		return most
	}
	return min(max(time.Duration(p.next()-now), 0), most)
}

// abandon tells skipped how long each pair has been due that was to begin and
// never could.
func (p *pace) abandon(now int64, skipped func(ns int64)) {
	for ; !p.over(); p.begun++ {
		skipped(now - p.next())
	}
}

// punctual lets the calling thread's waits end when they should, and not some 50
// microseconds later.
func punctual() error {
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

// ring is a queue of at most as many as it was made for.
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
