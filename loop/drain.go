package loop

import (
	"slices"
	"sync/atomic"
	"time"

	"ticketing/consensus"
)

// drain is the progress of a graceful stop. First the sequencer settles what is in
// flight, then the frontends close their connections. Each step has a deadline.
type drain struct {
	deadline consensus.MonotonicTime // of the current step; 0: not draining
	idle     bool                    // the sequencer has settled in time
	settled  atomic.Bool             // from then on the rest is constant, and the frontends read it
}

// Drain stops the server gracefully: new clients are rejected, requests in flight are
// answered, later ones are redirected, and then Done is closed. Any goroutine may call it,
// any number of times. Time that the caller has spent on stopping counts against Limits.Drain.
func (s *Server) Drain(spent time.Duration) {
	if s.gate.rejectingNew.Swap(true) {
		return
	}
	s.driver.call(func() {
		s.driver.drain.deadline = after(s.cfg.Clock(), s.cfg.Limits.Drain-spent)
		s.cfg.Sequencer.Drain()
	})
}

func (d *driver) frontendsFlushed() bool {
	return !slices.ContainsFunc(d.boxes, func(m *mailbox) bool { return !m.flushed.Load() })
}

// advanceDrain returns when it needs the next round; 0 is never.
func (d *driver) advanceDrain(now consensus.MonotonicTime, flushed bool) consensus.MonotonicTime {
	switch late := now >= d.drain.deadline; {
	case d.drain.deadline == 0:
	case d.drain.settled.Load():
		if flushed || late {
			d.s.life.end(nil)
		}
	case d.out.Idle || late:
		d.drain.deadline = after(max(now, d.drain.deadline), d.s.cfg.Limits.DrainFlush)
		d.drain.idle = d.out.Idle
		d.drain.settled.Store(true)
		for _, box := range d.boxes {
			box.wake()
		}
	}
	return d.drain.deadline
}

// closing is a frontend's progress in ending its connections.
//
// A client of protocol version 3 reports an acquire that crosses the close as
// indeterminate. So it is redirected until it has stopped sending, which takes seconds if
// it has yet to reconnect to the leader. If there is no leader, its refusals are kept until
// the close, so that no retry is under way then.
type closing struct {
	since   consensus.MonotonicTime // the start of the current step; 0: not begun
	pausing bool
	muted   bool
}

// closeClients reports whether it is done. It waits for the clients to close their side,
// because a reset could cost them answers that they have not read yet.
func (f *frontend) closeClients() (done bool) {
	if !f.s.driver.drain.idle {
		return len(f.backlog.list) == 0 // the sequencer would see disconnects, which may release locks
	}
	f.advanceClosing()
	wait := f.s.cfg.Limits.DrainPause
	if len(f.backlog.list) > 0 {
		wait = f.s.cfg.Limits.DrainFlush
	}
	if f.load.Load() == 0 || !f.closing.pausing && f.now >= after(f.closing.since, wait) {
		return true
	}
	f.timer.set(after(f.now, retryInterval), f.now)
	return false
}

func (f *frontend) advanceClosing() {
	c, limits := &f.closing, &f.s.cfg.Limits
	switch {
	case c.since == 0:
		pausing := f.edge.Shutdown()
		f.flushEdge()
		*c = closing{since: f.now, pausing: pausing, muted: pausing && !f.edge.KnowsLeader()}
	case !c.pausing:
	case f.receivedBytes > 0 && !c.muted && after(f.now, limits.DrainFlush) < f.s.driver.drain.deadline:
		c.since = f.now
	case f.now >= after(c.since, limits.DrainPause):
		*c = closing{since: f.now}
		f.edge.DismissAll()
		f.flushEdge()
	}
}
