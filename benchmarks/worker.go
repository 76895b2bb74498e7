package benchmarks

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"syscall"
	"time"
)

// worker is one thread of the generator, with an epoll over its connections.
type worker struct {
	cfg    Config
	driver driver
	abort  func(error) // fails the whole run
	poller
	keySource
	meter
	recovery

	pace      *pace      // nil in a closed loop
	holders   []heldSlot // pairs between grant and release, oldest first
	kept      []grant    // with Config.Hold
	leftovers []pair     // for the worker that cleans up

	open     int   // pairs in flight
	stopped  bool  // no further pair begins
	giveUpAt int64 // once stopped: when to stop waiting for replies
}

type poller struct {
	epoll int
	conns []*conn
	dirty []*conn // have requests to write
	buf   []byte
}

type keySource struct {
	random  *rand.PCG
	nextKey uint64
	endKey  uint64 // with Config.Hold: the first key of the next worker
}

type slotRef struct {
	c    *conn
	slot int
}

type heldSlot struct {
	slotRef
	since int64
}

func newWorker(cfg Config) *worker {
	w := &worker{cfg: cfg, driver: cfg.driver(), poller: poller{epoll: -1}, meter: newMeter()}
	w.buf, w.random = make([]byte, readBytes), rand.NewPCG(rand.Uint64(), rand.Uint64())
	return w
}

// chooseKey names the key of the next pair, and reports whether there is one.
func (w *worker) chooseKey(p *pair) bool {
	p.timesOut = w.cfg.TimeoutPercent > 0 && w.random.Uint64()%100 < uint64(w.cfg.TimeoutPercent)
	switch {
	case w.stopped || w.cfg.Hold > 0 && w.nextKey == w.endKey:
		return false
	case p.timesOut:
		p.name(w.random.Uint64() % TimeoutKeys)
	case w.cfg.Keys > 0:
		p.name(sharedKeys + w.random.Uint64()%uint64(w.cfg.Keys))
	default:
		p.name(w.nextKey)
		w.nextKey++
	}
	return true
}

// counting reports whether a pair that ends now is measured. A closed loop measures
// those that end in time, an open loop all that were scheduled.
func (w *worker) counting() bool { return w.measuring && (!w.stopped || w.pace != nil) }

// watch tells epoll what c waits for.
func (w *worker) watch(c *conn, op int) error {
	event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: int32(c.index)}
	if c.blocked {
		event.Events |= syscall.EPOLLOUT
	}
	if err := syscall.EpollCtl(w.epoll, op, c.socket.fd, &event); err != nil {
		return fmt.Errorf("epoll_ctl: %w", err)
	}
	return nil
}

// register creates the epoll. With many connections that is too slow for the measured time.
func (w *worker) register() (err error) {
	if w.epoll, err = syscall.EpollCreate1(syscall.EPOLL_CLOEXEC); err != nil {
		return fmt.Errorf("epoll_create1: %w", err)
	}
	for _, c := range w.conns {
		if err := w.watch(c, syscall.EPOLL_CTL_ADD); err != nil {
			return err
		}
	}
	return nil
}

// run generates the load, then waits for the pairs in flight.
func (w *worker) run(ctx context.Context) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer w.closeMeter()
	defer w.stopRecovery()
	for _, c := range w.conns {
		for slot := 0; w.pace == nil && slot < len(c.pairs); slot++ {
			c.begin(slot, w.now())
		}
		c.flush()
	}
	if err := w.loop(ctx); err != nil {
		w.abort(err)
	}
}

func (w *worker) loop(ctx context.Context) error {
	if err := removeTimerSlack(); err != nil {
		return err
	}
	events := make([]syscall.EpollEvent, min(len(w.conns), 256))
	for {
		now := w.now()
		if w.cfg.reconnects() {
			w.advanceRecovery(ctx, now)
		}
		w.advance(now, ctx.Err() != nil)
		if w.open > len(w.holders) {
			w.pause.begin(now)
		} else if w.recovering() { // all that waited have failed with their connections
			w.pause.end(now)
		}
		if w.open == 0 && (w.stopped || w.cfg.Hold > 0) {
			w.pause.end(now)
			return nil
		}
		if w.stopped && now >= w.giveUpAt {
			w.giveUp(now)
			return nil
		}
		n, err := w.wait(events)
		if err != nil {
			return err
		}
		for _, event := range events[:n] {
			w.conns[event.Fd].serve(event.Events)
		}
	}
}

// advance does everything that is due at the time now.
func (w *worker) advance(now int64, aborted bool) {
	length := int64(w.cfg.length())
	if !w.stopped || w.pace != nil {
		w.tick(now, length)
	}
	if !w.stopped {
		over := now >= length
		if w.pace != nil && !aborted {
			w.beginDue(now)
			if now >= length+int64(drainTimeout) {
				w.skipRest(now)
			}
			over = over && w.pace.over()
		}
		w.stopped, w.giveUpAt = over || aborted, now+int64(drainTimeout)
	}
	w.releaseDue(now)
	for _, c := range w.dirty {
		c.flush()
	}
	w.dirty = w.dirty[:0]
}

// releaseDue releases the keys whose hold time is over, and all at the end of the run.
func (w *worker) releaseDue(now int64) {
	for ; len(w.holders) > 0; w.holders = w.holders[1:] {
		h := w.holders[0]
		early := now-h.since < int64(w.cfg.HoldTime)
		if early && !w.stopped {
			return
		}
		p := &h.c.pairs[h.slot]
		p.began += now - h.since // the time held is not latency
		p.cutShort = early
		w.flushLater(h.c)
		h.c.release(h.slot)
	}
}

// flushLater must be called before a request is added to c.
func (w *worker) flushLater(c *conn) {
	if len(c.out) == 0 && !c.broken {
		w.dirty = append(w.dirty, c)
	}
}

// wait waits for events, or until something is due.
func (w *worker) wait(events []syscall.EpollEvent) (int, error) {
	longest := wakeEvery
	if w.recovering() {
		longest = hurriedWakeEvery
	}
	if w.pace == nil && len(w.holders) == 0 {
		n, err := syscall.EpollWait(w.epoll, events, int(longest.Milliseconds()))
		if err != nil && err != syscall.EINTR {
			return 0, fmt.Errorf("epoll_wait: %w", err)
		}
		return max(n, 0), nil
	}
	now := w.now()
	due := now + int64(longest)
	if w.pace != nil && !w.stopped && w.pace.free.n > 0 && !w.pace.over() {
		due = min(due, w.pace.next())
	}
	if len(w.holders) > 0 {
		due = min(due, w.holders[0].since+int64(w.cfg.HoldTime))
	}
	return epollWait(w.epoll, events, time.Duration(max(due-now, 0)))
}

// giveUp counts unanswered pairs as errors. An open loop also records how long they
// have taken so far.
func (w *worker) giveUp(now int64) {
	w.pause.end(now)
	w.current.Errors += uint64(w.open)
	if w.pace == nil {
		return
	}
	for _, c := range w.conns {
		for _, p := range c.unfinished() {
			w.recorder.add(now - p.began)
		}
	}
}
