package loop

import (
	"sync"
	"sync/atomic"

	"ticketing/node/edge"
	"ticketing/node/exchange"
)

// mailbox carries commands from a frontend to the driver, and answers back. What is put in is
// appended to what is there, so neither side ever waits for the other to take it.
type mailbox struct {
	edge int    // the index of the frontend's edge
	wake func() // gives the frontend a turn soon

	// These say whether submission and delivery hold anything. They change only under mu, but
	// are read without it, which spares both sides the mutex when there is nothing to fetch.
	hasSubmission, hasDelivery atomic.Bool
	// finished is set once, when the frontend has done its part of a graceful stop. Its last
	// commands are in the mailbox by then.
	finished atomic.Bool

	mu         sync.Mutex
	submission exchange.Submission
	delivery   exchange.Delivery
}

// putSubmission moves the edge's commands into the mailbox, and reports whether there were
// any.
func (m *mailbox) putSubmission(e *edge.Edge) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	some := e.TakeSubmission(&m.submission)
	if some {
		m.hasSubmission.Store(true)
	}
	return some
}

// takeSubmission moves the commands to dst, and reports whether there were any. It takes
// nothing from a frontend that is far behind with its answers, or those would pile up without
// bound.
func (m *mailbox) takeSubmission(dst *exchange.Submission) bool {
	if !m.hasSubmission.Load() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.delivery.Bytes() > mailboxBytesMax {
		return false
	}
	m.submission.MoveTo(dst)
	m.hasSubmission.Store(false)
	return true
}

func (m *mailbox) putDelivery(d *exchange.Delivery) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d.MoveTo(&m.delivery)
	m.hasDelivery.Store(true)
}

// takeDelivery moves the answers to dst. It reports whether they were holding back
// takeSubmission, in which case the caller must request a round for the commands that were
// left.
func (m *mailbox) takeDelivery(dst *exchange.Delivery) (unblocked bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	unblocked = m.delivery.Bytes() > mailboxBytesMax
	m.delivery.MoveTo(dst)
	m.hasDelivery.Store(false)
	return unblocked
}
