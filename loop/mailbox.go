package loop

import (
	"sync"
	"sync/atomic"

	"ticketing/node/edge"
	"ticketing/node/exchange"
)

// mailbox lies between a frontend and the driver.
type mailbox struct {
	edge int
	wake func() // gives the frontend a turn soon

	// The flags spare both sides the mutex when there is nothing to fetch.
	hasSubmission, hasDelivery atomic.Bool
	// flushed: the server is stopping, and the frontend's sockets have all its answers.
	flushed atomic.Bool

	mu   sync.Mutex
	up   exchange.Submission
	down exchange.Delivery
}

// putSubmission reports whether e had anything for the sequencer.
func (m *mailbox) putSubmission(e *edge.Edge) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	some := e.TakeSubmission(&m.up)
	if some {
		m.hasSubmission.Store(true)
	}
	return some
}

// takeSubmission reports whether it has moved anything to dst. It takes nothing from a frontend
// that is far behind with its answers.
func (m *mailbox) takeSubmission(dst *exchange.Submission) bool {
	if !m.hasSubmission.Load() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down.Bytes() > mailboxBytesMax {
		return false
	}
	m.up.MoveTo(dst)
	m.hasSubmission.Store(false)
	return true
}

func (m *mailbox) putDelivery(d *exchange.Delivery) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d.MoveTo(&m.down)
	m.hasDelivery.Store(true)
}

// takeDelivery reports whether the answers were holding back takeSubmission.
func (m *mailbox) takeDelivery(dst *exchange.Delivery) (unblocked bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	unblocked = m.down.Bytes() > mailboxBytesMax
	m.down.MoveTo(dst)
	m.hasDelivery.Store(false)
	return unblocked
}
