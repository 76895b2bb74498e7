package benchmarks

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"syscall"
	"time"
)

var errHungUp = errors.New("the server closed the connection")

// worker is one thread of the generator, with an epoll over its connections.
type worker struct {
	driver driver
	conns  []*conn
	poll   int
	buf    []byte
	random *rand.PCG

	shared  uint64 // number of keys that all share; 0: each pair has its own
	holding bool   // pairs end with the grant
	pace    *pace  // nil: a closed loop
	counter uint64 // names the next key of its own
	last    uint64 // holding: the first name that is not for this worker

	timeoutPercent uint64 // see Config
	timeoutWait    time.Duration

	start  time.Time     // the worker's clock counts from here
	ending bool          // no pair begins any more
	ended  time.Duration // when the last pair that counts was done
	open   int           // pairs in flight

	latency  latencies // of pairs
	late     latencies // of what timed out, beyond its wait
	pairs    uint64
	timedOut uint64
	errors   uint64
	retries  uint64
}

// now is the worker's clock, in nanoseconds.
func (w *worker) now() int64 { return int64(time.Since(w.start)) }

// next names the key of the next pair. false: there is none.
func (w *worker) next(p *pair) bool {
	p.timesOut = w.timeoutPercent > 0 && w.random.Uint64()%100 < w.timeoutPercent
	switch {
	case !w.counting() || w.holding && w.counter == w.last:
		return false
	case p.timesOut:
		p.name(w.random.Uint64() % TimeoutKeys)
	case w.shared > 0:
		p.name(sharedKeys + w.random.Uint64()%w.shared)
	default:
		p.name(w.counter)
		w.counter++
	}
	return true
}

// counting tells whether what ends now counts. In a closed loop that is what ends
// in time; in an open loop all that was to begin in time.
func (w *worker) counting() bool { return !w.ending || w.pace != nil }

// watch tells epoll what c waits for.
func (w *worker) watch(c *conn, op int) error {
	event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(c.index)}
	if c.hungry {
		event.Events |= syscall.EPOLLOUT
	}
	if err := syscall.EpollCtl(w.poll, op, c.fd, &event); err != nil {
		return fmt.Errorf("epoll_ctl: %w", err)
	}
	return nil
}

// run carries the load until the clock shows length (when holding: until all
// keys are held, and no longer than that), then waits for what is in flight.
func (w *worker) run(length time.Duration) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var err error
	if w.poll, err = syscall.EpollCreate1(syscall.EPOLL_CLOEXEC); err != nil {
		return fmt.Errorf("epoll_create1: %w", err)
	}
	defer syscall.Close(w.poll)
	for _, c := range w.conns {
		if err := w.watch(c, syscall.EPOLL_CTL_ADD); err != nil {
			return err
		}
	}
	if w.pace != nil {
		if err := punctual(); err != nil {
			return err
		}
	} else if err := w.beginAll(); err != nil {
		return err
	}
	return w.turns(length)
}

// beginAll begins a pair in each slot.
func (w *worker) beginAll() error {
	for _, c := range w.conns {
		for slot := range c.pairs {
			c.begin(slot, w.now())
		}
		if err := c.flush(); err != nil {
			return err
		}
	}
	return nil
}

// turns is the loop.
func (w *worker) turns(length time.Duration) error {
	events := make([]syscall.EpollEvent, min(len(w.conns), 256))
	for {
		if w.pace != nil {
			if err := w.pace.begin(w.now()); err != nil {
				return err
			}
		}
		now := time.Duration(w.now())
		if w.counting() {
			w.ended = now
		}
		w.ending = now >= length
		left := length - now
		if w.ending {
			left += drainTimeout
		}
		if w.over() {
			return nil
		}
		if left <= 0 {
			w.giveUp(int64(now))
			return nil
		}
		n, err := w.wait(events, left)
		if err != nil {
			return err
		}
		for i := range n {
			if err := w.serve(w.conns[events[i].Fd], events[i].Events); err != nil {
				return err
			}
		}
	}
}

// over tells whether nothing is open any more, nor will be.
func (w *worker) over() bool {
	return w.open == 0 && (w.ending || w.holding) && (w.pace == nil || w.pace.over())
}

// wait returns how many events there are, after at most left.
func (w *worker) wait(events []syscall.EpollEvent, left time.Duration) (int, error) {
	if w.pace != nil {
		return epollWait(w.poll, events, w.pace.pause(w.now(), left))
	}
	n, err := syscall.EpollWait(w.poll, events, int(left/time.Millisecond)+1)
	if err != nil && err != syscall.EINTR {
		return 0, fmt.Errorf("epoll_wait: %w", err)
	}
	return max(n, 0), nil
}

// giveUp counts as an error what is open at the end. An open loop also counts
// how long that has taken so far, and what never began.
func (w *worker) giveUp(now int64) {
	w.errors += uint64(w.open)
	if w.pace == nil {
		return
	}
	for _, c := range w.conns {
		for i := range c.pairs {
			if p := &c.pairs[i]; p.state != idle {
				w.latency.add(now - p.began)
			}
		}
	}
	w.pace.abandon(now, func(ns int64) {
		w.errors++
		w.latency.add(ns)
	})
}

func (w *worker) serve(c *conn, events uint32) error {
	if events&syscall.EPOLLOUT != 0 {
		if err := c.flush(); err != nil {
			return err
		}
	}
	if events&^uint32(syscall.EPOLLOUT) == 0 {
		return nil
	}
	return c.turn(w.now())
}
