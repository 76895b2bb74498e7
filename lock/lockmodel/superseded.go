package lockmodel

import "slices"

// endedWaiter is the record of a waiter that another command with its holder ID has ended.
type endedWaiter struct{ number, until uint64 }

func (m *Model) remember(number uint64) {
	if m.stamps() {
		m.ended = append(m.ended, endedWaiter{number, m.now + gracePeriod})
		m.ended = m.ended[max(0, len(m.ended)-4*m.perEntry):]
	}
}

func (m *Model) forgetEnded() {
	if !m.inGrace() {
		m.ended = filter(m.ended, func(e endedWaiter) bool { return m.now < e.until })
	}
}

// hasEnded reports whether c is the retry of such a waiter.
func (m *Model) hasEnded(c Command) bool {
	return c.Holder != noHolder && slices.ContainsFunc(m.ended, func(e endedWaiter) bool { return e.number == c.Owner })
}
