package lockmodel

import "math"

// Start applies a leader's first entry, stamped now. It has no outcomes.
func (m *Model) Start(now uint64, s Settings) {
	if m.settings.Version == 0 {
		m.beginFirstPeriod(now, s)
	}
	s.Version = max(s.Version, m.settings.Version)
	if m.lastToken == 0 && !(s.TakeOverExpired && m.outOfTokens()) {
		s.TokenSeed = max(s.TokenSeed, m.settings.TokenSeed)
	}
	m.settings, m.removals = s, 0
	raises := m.extended() && s.TakeOverExpired || m.bounded() && s.RaiseTokens
	if raises && m.lastToken != 0 && s.TokenSeed != math.MaxUint64 {
		m.lastToken = max(m.lastToken, s.TokenSeed)
	}
	if m.extended() {
		m.beginGrace(now) // while m.now is still the time of the previous entry
	}
	m.advance(now)
	for _, w := range m.waiters {
		if !w.Detached {
			m.detach(w)
		}
	}
	m.dropUnwanted()
	m.changed, m.paused, m.closing, m.wallOffset = nil, nil, nil, nil
	clear(m.labels)
	m.unbindGrants()
}

func (m *Model) unbindGrants() {
	for _, g := range m.grants {
		g.Conn = 0
	}
}

// Upgrade switches to a later version of the rules.
func (m *Model) Upgrade(version uint32) { m.settings.Version = max(m.settings.Version, version) }

func (m *Model) inGrace() bool { return m.now < m.graceEnd }

func (m *Model) beginGrace(at uint64) {
	for _, w := range filter(m.waiters, isDetached) {
		if !m.inGrace() && m.mayRemove(w.Claim) {
			m.dropLapsed(w)
		}
	}
	m.graceEnd = at + gracePeriod
}

func (w *Waiter) resumable() bool { return w.Op != AcquireSet && !w.legacy }

// detach takes a waiter that has lost its connection out of the queues. It keeps its position.
func (m *Model) detach(w *Waiter) {
	m.leaveQueues(w)
	w.Detached, w.Away, w.Conn = true, false, 0
}

// dropUnwanted removes the detached waiters that can't come back, and then those beyond the cap.
func (m *Model) dropUnwanted() {
	for _, w := range filter(m.waiters, isStranded) {
		if w.legacy || m.mayRemove(w.Claim) {
			m.dismiss(w)
		}
	}
	for m.Detached() > int(m.settings.MaxWaiters) && m.mayRemove(first(m.waiters, isDetached).Claim) {
		m.dropDetached(1)
	}
}

func isStranded(w *Waiter) bool { return w.Detached && !w.resumable() }
func isDetached(w *Waiter) bool { return w.Detached }

// dropDetached removes detached waiters, by arrival, until it has done that much work.
func (m *Model) dropDetached(work int) {
	for _, w := range filter(m.waiters, isDetached) {
		if work > 0 {
			work -= m.workOf(w.Claim)
			m.dropLapsed(w)
		}
	}
}

// resume removes and returns the detached waiter whose position an A takes, or nil.
func (m *Model) resume(c Command) *Waiter {
	if !m.inGrace() {
		return nil
	}
	matches := func(w *Waiter) bool { return w.Detached && w.Op == Acquire && w.Owner == c.Owner && w.Keys[0] == c.Key }
	for _, w := range filter(m.waiters, matches) {
		if !m.overdue(w) {
			m.leave(w)
			return w
		}
		m.dismiss(w)
	}
	return nil
}
