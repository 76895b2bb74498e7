package loop

import (
	"slices"
	"sync/atomic"
	"time"

	"ticketing/consensus"
)

// The graceful stop
//
// A server that is told to stop should cost its clients no lock and no position in a queue,
// should leave no request with an unknown outcome, and must be gone within five seconds.
// Three parts of the server take turns at that. The sequencer (node.Node) decides requests.
// The driver runs the sequencer, one round at a time. Each frontend serves the client
// sockets of one event loop. Wire 2 and wire 3 are the two client protocols. Times are the
// defaults, and "at 3 s" counts from the signal.
//
//  1. The process gets SIGTERM or SIGINT and tells package server to stop. If the process
//     still runs at 4.7 s, or gets a second signal, it exits whatever step it is in. That
//     loses no acknowledged data, because nothing is acknowledged before it is on disk.
//
//  2. Package server reports that it is not ready, and stops the HTTP gateway, whose waiting
//     calls get 503. This comes first because their waiters can leave the queues only while
//     the sequencer takes requests. It lasts at most 1 s. Then it calls Drain, below.
//
//  3. Drain makes the listeners reject new clients (drainRequested). In its next round the
//     driver tells the sequencer (drainAnswering), and the frontends stop passing requests
//     on: they refuse them, or redirect them to the leader.
//
//  4. The sequencer answers the requests that it already has. If it leads, it also logs that
//     it is leaving, so that its clients keep their locks and positions when they disconnect.
//     It then hands leadership over, waits up to two election timeouts (1 s) for a successor,
//     and sends its waiters there. When it owes no more answers, it sets Output.Idle. This
//     step ends at 3 s (Limits.Drain) at the latest.
//
//  5. If the sequencer became idle in time (drainClosing), each frontend ends its connections.
//
//     a. It ends those of wire 2 at once. Their clients repeat a request that crosses the close.
//
//     b. A wire 3 client would instead report that the outcome of the request is unknown, so
//     the frontend ends these connections at a moment when no request is under way. If
//     there is a leader, it redirects the clients until they have sent nothing for 250 ms
//     (Limits.DrainPause); what they send after 3 s no longer prolongs that
//     (closingRedirecting). Without a leader they would answer each refusal with a new
//     request, so it keeps the refusals back for 250 ms and sends them together with the end
//     of the stream (closingWithholding).
//
//     c. It waits for the clients to close their side (closingLingering), because a reset
//     could cost them answers that they have not read yet. It waits 250 ms, or 500 ms
//     (Limits.DrainFlush) while a socket is too full to take its answers.
//
//     If the sequencer was not idle in time (drainTimedOut), the frontends only write out the
//     answers that they have. They end no connection: the sequencer would take that for a
//     client's disconnect, which can release locks.
//
//  6. The driver ends the server when all frontends have finished, or at 3.5 s (Limits.Drain
//     plus Limits.DrainFlush). From here on nothing is answered. A fatal error, such as a
//     failed write, ends the server in the same way, without steps 3 to 5.
//
//  7. Server.shutDown closes the listeners, waits for the current round, gives the other
//     members 250 ms to take the last messages, closes all remaining sockets, and waits for
//     the disk to finish writing. Then it closes Done.
//
//  8. Package server gives HTTP requests 100 ms to finish, and closes the store. The waits for
//     the disk in steps 7 and 8 have no deadline but that of step 1.

// drainPhase is how far the driver has got with a graceful stop. It only increases.
type drainPhase uint32

const (
	drainNotBegun  drainPhase = iota
	drainRequested            // step 3: new clients are rejected, but the sequencer does not know yet
	drainAnswering            // step 4: the sequencer answers what it has, and hands over
	drainClosing              // step 5, after the sequencer became idle
	drainTimedOut             // step 5, after the sequencer ran out of time; never follows drainClosing
)

// drain is the state of a graceful stop that the driver shares with listeners and frontends.
type drain struct {
	// current is a drainPhase. Drain makes the first change, and the driver all others.
	current atomic.Uint32
	// deadline ends the current phase, from drainAnswering on. The driver writes it for the
	// last time before it enters drainClosing, so a frontend may read it in that phase.
	deadline consensus.MonotonicTime
}

func (d *drain) phase() drainPhase  { return drainPhase(d.current.Load()) }
func (d *drain) enter(p drainPhase) { d.current.Store(uint32(p)) }
func (d *drain) begun() bool        { return d.phase() != drainNotBegun }

// Drain stops the server gracefully: new clients are rejected, requests in flight are
// answered, later ones are redirected, and then Done is closed. Any goroutine may call it,
// any number of times. Time that the caller has spent on stopping counts against Limits.Drain.
func (s *Server) Drain(spent time.Duration) {
	if !s.drain.current.CompareAndSwap(uint32(drainNotBegun), uint32(drainRequested)) {
		return
	}
	s.driver.call(func() {
		s.drain.deadline = after(s.cfg.Clock(), s.cfg.Limits.Drain-spent)
		s.drain.enter(drainAnswering)
		s.cfg.Sequencer.Drain()
	})
}

// frontendsFinished reports whether all frontends are through with step 5.
func (d *driver) frontendsFinished() bool {
	return !slices.ContainsFunc(d.boxes, func(m *mailbox) bool { return !m.finished.Load() })
}

// advanceDrain ends step 4 or step 5 if it is complete or out of time. It returns the
// deadline at which it needs another round, or 0 if the server is not stopping.
func (d *driver) advanceDrain(now consensus.MonotonicTime, frontendsFinished bool) consensus.MonotonicTime {
	late := now >= d.drain.deadline
	switch d.drain.phase() {
	case drainNotBegun, drainRequested:
	case drainAnswering:
		if d.out.Idle {
			d.handDrainToFrontends(drainClosing, now)
		} else if late {
			d.handDrainToFrontends(drainTimedOut, now)
		}
	case drainClosing, drainTimedOut:
		if frontendsFinished || late {
			d.life.end(nil)
		}
	}
	return d.drain.deadline
}

// handDrainToFrontends begins step 5, which also gets the time that step 4 has not used.
func (d *driver) handDrainToFrontends(p drainPhase, now consensus.MonotonicTime) {
	d.drain.deadline = after(max(now, d.drain.deadline), d.limits.DrainFlush)
	d.drain.enter(p)
	for _, box := range d.boxes {
		box.wake()
	}
}

// closingPhase is how far a frontend has got with step 5. It only increases.
type closingPhase uint8

const (
	closingNotBegun    closingPhase = iota
	closingRedirecting              // step 5b, with a leader
	closingWithholding              // step 5b, without a leader
	closingLingering                // step 5c
)

// closing is a frontend's state in step 5.
type closing struct {
	phase closingPhase
	// since is when the phase began. In closingRedirecting, it is when a client last sent.
	since consensus.MonotonicTime
}

// continueDrain does the frontend's part of a graceful stop, and reports whether that is
// finished. The caller must have read p before it fetched the answers: only then has it got
// all that the sequencer sent before step 5.
func (f *frontend) continueDrain(p drainPhase) (finished bool) {
	if p < drainClosing {
		return false
	}
	if p == drainTimedOut {
		return len(f.backlog.list) == 0
	}
	f.advanceClosing()
	linger := f.limits.DrainPause
	if len(f.backlog.list) > 0 {
		linger = f.limits.DrainFlush
	}
	if f.load.Load() == 0 || f.closing.phase == closingLingering && f.now >= after(f.closing.since, linger) {
		return true
	}
	f.timer.set(after(f.now, retryInterval), f.now)
	return false
}

// advanceClosing takes the frontend through steps 5a and 5b.
func (f *frontend) advanceClosing() {
	switch c := &f.closing; c.phase {
	case closingNotBegun:
		wire3Remains := f.edge.Shutdown()
		f.respondToChanged()
		switch {
		case !wire3Remains:
			*c = closing{closingLingering, f.now}
		case f.edge.KnowsLeader():
			*c = closing{closingRedirecting, f.now}
		default:
			*c = closing{closingWithholding, f.now}
		}
	case closingRedirecting:
		if f.receivedBytes > 0 && after(f.now, f.limits.DrainFlush) < f.drain.deadline {
			c.since = f.now
		} else {
			f.dismissAfterPause()
		}
	case closingWithholding:
		f.dismissAfterPause()
	case closingLingering:
	}
}

// dismissAfterPause ends the remaining connections once the pause of step 5b is over.
func (f *frontend) dismissAfterPause() {
	if f.now >= after(f.closing.since, f.limits.DrainPause) {
		f.closing = closing{closingLingering, f.now}
		f.edge.DismissAll()
		f.respondToChanged()
	}
}
