package loop

import (
	"sync/atomic"

	"ticketing/consensus"
	"ticketing/node/edge"
	"ticketing/node/exchange"
)

// frontend is an edge with its sockets. It belongs to one event loop.
type frontend struct {
	s    *Server
	edge *edge.Edge
	box  *mailbox
	down exchange.Delivery
	// load counts the connections assigned to it. Any goroutine.
	load atomic.Int64

	now       consensus.MonotonicTime
	timer     *wakeTimer
	deadlines deadlines
	backlog   backlog
	timing    turnTiming
	closing   closing

	receivedBytes, sentBytes int // since the last exchangeAndRespond
}

// newFrontend adds an edge to the replica, which must not be running yet. wake must
// lead to a exchangeAndRespond soon; any goroutine may call it.
func (s *Server) newFrontend(wake func()) *frontend {
	box := &mailbox{edge: s.cfg.Sequencer.AddEdge(), wake: wake}
	s.driver.boxes = append(s.driver.boxes, box)
	f := &frontend{s: s, edge: edge.New(box.edge), box: box, timer: newWakeTimer(wake)}
	f.timing.requests.Histogram = s.metrics.requestSeconds
	return f
}

// exchangeAndRespond trades commands for answers at the mailbox, and writes to the sockets. If it
// returns true, the caller must drive a round and exchangeAndRespond again.
func (f *frontend) exchangeAndRespond() (drive bool) {
	if f.s.life.over.Load() {
		return false
	}
	f.timer.ack()
	f.now = f.s.cfg.Clock()
	settled := f.s.driver.drain.settled.Load() // first: then the last answers are in the mailbox
	f.fetchAnswers()
	f.timing.submitting(f.edge)
	drive = f.box.putSubmission(f.edge) // another goroutine's round may take them while we write
	f.flushEdge()
	f.timing.responded(f.edge)
	f.flushBacklog()
	closed := settled && f.closeClients()
	f.expire()
	drive = f.box.putSubmission(f.edge) || drive // connections may have ended
	f.s.metrics.traffic(f.receivedBytes, f.sentBytes)
	f.receivedBytes, f.sentBytes = 0, 0
	f.timer.set(f.deadlines.next(), f.now)
	if len(f.backlog.list) > 0 {
		f.timer.set(after(f.now, retryInterval), f.now)
	}
	if closed && !f.box.flushed.Swap(true) {
		return true
	}
	return drive
}

func (f *frontend) flushEdge() {
	if !f.closing.muted {
		f.edge.VisitChanged(func(c *edge.Conn) { f.respond(c.Context.(*conn)) })
	}
}

// fetchAnswers brings the edge up to date. It touches no socket.
func (f *frontend) fetchAnswers() {
	if !f.box.hasDelivery.Load() {
		return
	}
	if unblocked := f.box.takeDelivery(&f.down); unblocked {
		f.s.driver.request()
	}
	f.edge.Deliver(&f.down)
}
