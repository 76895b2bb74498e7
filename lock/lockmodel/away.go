package lockmodel

// maySendAway reports whether the disconnect of its connection leaves w in its queues.
func (m *Model) maySendAway(w *Waiter) bool {
	return m.sendsAway() && w.Op.numbered() && w.Conn < firstGatewayConn && !m.settings.ReleaseOnDisconnect && m.graceEnd < m.now+awayTime
}

func (m *Model) sendAway(w *Waiter) {
	w.Away, w.awayUntil, w.Conn = true, m.now+awayTime, 0
	m.changed = append(m.changed, w.Keys...)
}

// firstAway returns the first waiter by the end of its time away and then by arrival, or nil.
func (m *Model) firstAway() (earliest *Waiter) {
	for _, w := range m.waiters {
		if w.Away && (earliest == nil || w.awayUntil < earliest.awayUntil) {
			earliest = w
		}
	}
	return earliest
}

// endTimeAway deals with a waiter whose time away is over.
func (m *Model) endTimeAway(w *Waiter) {
	switch {
	case m.inGrace():
		m.detach(w)
	case m.overdue(w):
		m.dismiss(w)
	default:
		m.dropDisconnected(w)
	}
}

// dropDisconnected removes a waiter because its connection has ended.
func (m *Model) dropDisconnected(w *Waiter) {
	m.giveUp(w, "disconnected")
	m.leave(w)
	m.rememberDeparted(w)
}
