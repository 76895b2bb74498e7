package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"ticketing/internal/sleep"
)

// recovery takes a worker through lost connections and changes of leader. It searches for the leader,
// and then replaces the lost connections. Other goroutines do both, so that the worker keeps its schedule.
//
// Meanwhile a lost connection is like one to a stalled server: its slots take pairs, which wait.
// So in an open loop the pause is in the latencies.
type recovery struct {
	hasCluster bool     // the load can move to another address
	leader     Endpoint // as it was last found
	lost       []*conn  // those that nobody is replacing yet

	found     chan Endpoint    // nil unless a search runs
	replaced  chan replacement // nil unless connections are being opened; it is closed after the last
	cancel    func()           // ends whichever of the two runs
	foundLast time.Time        // when the last search ended

	abandoned []pair // lost acquires that may have been granted, for cleanUp

	disruption            error // the first
	disruptedAt           int64
	reconnects, lostPairs uint64 // see Result
}

// replacement is the outcome of an attempt to connect c again.
type replacement struct {
	c       *conn
	session session
	err     error
}

// isDisruption reports whether a new connection may cure err.
func isDisruption(err error) bool {
	return errors.As(err, new(lostError)) || errors.As(err, new(movedError))
}

func (w *worker) noteDisruption(cause error) {
	if w.disruption == nil {
		w.disruption = cause
		w.disruptedAt = w.now()
	}
}

// lose takes note of a connection that has broken. A pair with an unanswered request fails, unless a
// redirect has shown that the request had no effect.
func (w *worker) lose(c *conn, cause error) {
	w.noteDisruption(cause)
	w.lost = append(w.lost, c)
	if errors.As(cause, new(movedError)) {
		return
	}
	for slot := range c.pairs {
		if p := &c.pairs[slot]; p.awaitsReply() && !p.failed {
			w.failLost(c, slot)
		}
	}
}

// failLost has a pair release its key on the next connection. If it cannot, it ends at once. To wait for
// the lease of its own grant would block its slot.
func (w *worker) failLost(c *conn, slot int) {
	p := &c.pairs[slot]
	p.failed = true
	w.lostPairs++
	switch {
	case p.timesOut: // the key is somebody else's
		c.finish(slot, false, w.now())
	case p.lacksToken(w.cfg.Target):
		w.abandoned = append(w.abandoned, *p)
		c.finish(slot, false, w.now())
	default:
		p.state = releasing
	}
}

func (r *recovery) recovering() bool { return r.found != nil || r.replaced != nil }

// advanceRecovery takes the next step, if one is due. It never blocks.
func (w *worker) advanceRecovery(ctx context.Context, now int64) {
	switch {
	case w.found != nil:
		select {
		case leader := <-w.found:
			w.follow(ctx, leader, now)
		default:
		}
	case w.replaced != nil:
		w.adoptReplacements()
	case len(w.lost) > 0:
		w.startSearch(ctx, false)
	case w.hasCluster && w.isSilent(now) && time.Since(w.foundLast) > suspectAfter:
		// A leader that is frozen, cut off or without power closes no connection.
		w.startSearch(ctx, true)
	}
}

func (w *worker) isSilent(now int64) bool { return w.pause.lasted(now) > int64(suspectAfter) }

func (w *worker) startSearch(ctx context.Context, onlySuspected bool) {
	ctx, w.cancel = context.WithCancel(ctx)
	w.found = w.cfg.searchLeader(ctx, w.leader, onlySuspected)
}

// follow moves the connections to the leader that a search has found.
func (w *worker) follow(ctx context.Context, leader Endpoint, now int64) {
	w.cancel()
	w.found = nil
	w.foundLast = time.Now()
	w.leader = leader
	// A connection that still gets answers is left to finish its requests, and to be redirected.
	silent := w.isSilent(now)
	disrupted := len(w.lost) > 0
	for _, c := range w.conns {
		if c.server.String() != leader.String() && (silent || disrupted && c.isQuiet()) {
			c.check(lostError{fmt.Errorf("%s has stopped answering, and the leader changed to %s", c.server, leader)})
		}
	}
	if len(w.lost) > 0 {
		ctx, w.cancel = context.WithCancel(ctx)
		w.replaced = w.cfg.reconnect(ctx, w.lost, leader)
		w.lost = nil
	}
}

// isQuiet reports whether c can be closed without failing a pair.
func (c *conn) isQuiet() bool {
	return !slices.ContainsFunc(c.pairs, func(p pair) bool { return p.awaitsReply() })
}

// reconnect opens a session for each of conns, without touching those.
func (c *Config) reconnect(ctx context.Context, conns []*conn, leader Endpoint) chan replacement {
	replaced := make(chan replacement, len(conns))
	var dialers sync.WaitGroup
	for first := range min(parallelDials, len(conns)) {
		dialers.Go(func() {
			var err error
			for i := first; i < len(conns); i += parallelDials {
				fresh := c.loneConn()
				if err == nil { // after a failure, the leader must be found again
					err = fresh.connect(ctx, leader)
				}
				if err != nil && fresh.socket != nil {
					fresh.socket.Close()
				}
				replaced <- replacement{conns[i], fresh.session, err}
			}
			if err != nil {
				sleep.For(ctx, searchEvery) // a server that is full must not be dialled without a break
			}
		})
	}
	go func() {
		dialers.Wait()
		close(replaced)
	}()
	return replaced
}

// adoptReplacements puts each new connection to work as soon as it is there, so that the pause does
// not include the handshakes of all.
func (w *worker) adoptReplacements() {
	for {
		select {
		case r, more := <-w.replaced:
			switch {
			case !more:
				w.cancel()
				w.replaced = nil
				return
			case r.err != nil:
				w.lost = append(w.lost, r.c)
			default:
				w.reconnects++
				r.c.continueOn(r.session)
			}
		default:
			return
		}
	}
}

// continueOn sends the requests that have waited for a new session.
func (c *conn) continueOn(s session) {
	c.session = s
	c.order.clear()
	for slot := range c.pairs {
		p := &c.pairs[slot]
		if c.grpc != nil {
			p.token = 0 // streams are numbered anew, so an old number could be mistaken for a new one
		}
		switch p.state {
		case acquiring:
			c.acquire(slot)
		case releasing:
			c.release(slot)
		}
	}
	c.check(c.w.watch(c, syscall.EPOLL_CTL_ADD))
	c.flush()
}

// stopRecovery closes the connections that come too late.
func (w *worker) stopRecovery() {
	if w.recovering() {
		w.cancel()
	}
	if w.replaced == nil {
		return
	}
	for r := range w.replaced {
		if r.err == nil {
			r.session.socket.Close()
		}
	}
}
