package loop

import (
	"time"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
	"ticketing/node/edge"
)

// phase is the state of a connection. It only goes forward, and decides what
// happens at the connection's deadline.
type phase uint8

const (
	// phaseChallenged: the client has yet to authenticate, by the deadline.
	phaseChallenged phase = iota
	// phaseOpen: requests are read. A keep-alive may be due at the deadline.
	phaseOpen
	// phaseMalformed: a frame could not be read. The client is notified when its earlier
	// requests are settled, or at the deadline.
	phaseMalformed
	// phaseAuthFailed: the client is notified at the deadline.
	phaseAuthFailed
	// phaseClosing: our side is shut down. The client closes, or we do at the deadline.
	phaseClosing
	// phaseClosed: the link must not be touched; its descriptor may be in use again.
	phaseClosed
)

// conn is a frontend's side of a client connection.
type conn struct {
	link      link
	protocol  *protocol
	handshake handshake  // in phaseChallenged
	edge      *edge.Conn // in phaseOpen and phaseMalformed
	phase     phase
	requested bool // its first request has been read
	lastSent  consensus.MonotonicTime

	queuedBytes  int // of edge.Output, when it last had to wait
	backlogIndex int

	due       consensus.MonotonicTime
	heapIndex int
}

func newConn(p *protocol, secure *socket.TLS) *conn {
	return &conn{link: newLink(secure), protocol: p, heapIndex: nowhere, backlogIndex: nowhere}
}

// handleBytes takes in what the client has sent, and returns how much of it is done
// with. The connection may be closed afterwards.
func (f *frontend) handleBytes(c *conn, b []byte) (used int) {
	f.fetchAnswers() // for the newest view
	if c.phase == phaseChallenged {
		used = f.handleAuth(c, b)
	}
	switch c.phase {
	case phaseChallenged:
	case phaseOpen:
		n := f.edge.Receive(c.edge, b[used:])
		if !c.requested && n > 0 {
			f.checkFirstRequest(c, b[used:])
		}
		used += n
		if c.edge.State() == edge.Malformed {
			f.s.metrics.badFrames.Inc()
			f.enter(c, phaseMalformed, f.s.cfg.Limits.Linger)
		}
	default:
		used = len(b)
	}
	f.receivedBytes += used
	return used
}

// enter moves c to a phase whose deadline is after d.
func (f *frontend) enter(c *conn, p phase, d time.Duration) {
	c.phase = p
	f.deadlines.set(c, after(f.s.cfg.Clock(), d))
}

// connClosed is called once for each connection, possibly from within its link.
func (f *frontend) connClosed(c *conn) {
	f.detach(c)
	c.phase = phaseClosed
	f.deadlines.remove(c)
}

// detach gives up what c holds in its current phase.
func (f *frontend) detach(c *conn) {
	if c.phase == phaseAuthFailed {
		f.s.gate.delayedRejections.release()
	}
	if c.edge != nil {
		f.edge.Close(c.edge)
		c.edge = nil
	}
	f.backlog.remove(c)
}

// finish sends a last frame, shuts down our side, and gives the client time to read.
// Closing with its bytes unread would reset the connection and lose the frame.
func (f *frontend) finish(c *conn, frame []byte) {
	f.detach(c)
	f.enter(c, phaseClosing, f.s.cfg.Limits.Linger)
	if f.write(c, frame) {
		c.link.shut()
	}
}

// expire handles a bounded number of deadlines.
func (f *frontend) expire() {
	for range deadlinesPerTurn {
		c := f.deadlines.first(f.now)
		if c == nil {
			return
		}
		switch c.phase {
		case phaseOpen:
			f.keepAlive(c)
		case phaseChallenged:
			f.s.metrics.handshakeTimeouts.Inc()
			f.finish(c, c.protocol.authTimedOut)
		case phaseAuthFailed:
			f.finish(c, c.protocol.authFailed)
		case phaseMalformed:
			f.finish(c, c.protocol.malformed)
		case phaseClosing, phaseClosed:
			c.link.close()
		}
	}
}

// keepAlive shows a client that has been sent nothing for a while that the server lives.
func (f *frontend) keepAlive(c *conn) {
	interval := f.s.cfg.Limits.KeepAlive
	if f.now >= after(c.lastSent, interval) {
		if c.backlogIndex == nowhere && !f.write(c, c.protocol.keepAlive) {
			return
		}
		c.lastSent = f.now
	}
	f.deadlines.set(c, after(c.lastSent, interval))
}
