package lockmodel

import "slices"

// departedWaiter is the record of a request that has lost its position along with its connection.
type departedWaiter struct {
	number   uint64
	since    uint64 // the time of its rank, or its stamp
	tieBreak uint64 // the rest of its rank; 0 if it has a stamp
	holder   [16]byte
	key      string // its first
	at       uint64
}

// dropLapsed removes a waiter that is overdue, or detached and no longer expected.
func (m *Model) dropLapsed(w *Waiter) {
	m.dismiss(w)
	m.rememberDeparted(w)
}

func (m *Model) rememberDeparted(w *Waiter) {
	if m.sendsAway() && w.Op.numbered() && !m.overdue(w) {
		m.addDeparted(&departedWaiter{w.Owner, w.Since, w.tieBreak, w.Holder, w.Keys[0], m.now})
	}
}

// rememberRevoked remembers the request of a grant that an F ends, as ahead of all who wait for its keys.
func (m *Model) rememberRevoked(g *Grant) {
	var times []uint64
	for _, key := range g.Keys {
		if w := m.firstAt(key); w != nil {
			times = append(times, w.rankedSince())
		}
	}
	if m.sendsAway() && g.Op.numbered() && !m.expired(g) && len(times) > 0 {
		stamp := max(slices.Min(times), 2) - 1
		m.addDeparted(&departedWaiter{g.Owner, stamp, 0, g.Holder, g.Keys[0], m.now})
	}
}

func (m *Model) addDeparted(d *departedWaiter) {
	m.supersedeDeparted(d.holder, d.key)
	if m.departedFull() {
		if m.now < m.departed[0].at+departedKeptFor {
			return
		}
		m.departed = m.departed[1:]
	}
	m.departed = append(m.departed, d)
}

func (m *Model) departedFull() bool { return len(m.departed) == 4*m.perEntry }

// supersedeDeparted supersedes the record with a holder ID and a first key, if there is one.
func (m *Model) supersedeDeparted(holder [16]byte, key string) {
	d := first(m.departed, func(d *departedWaiter) bool { return d.holder == holder && d.key == key })
	if holder != noHolder && d != nil {
		m.forgetDeparted(d.number)
		m.remember(d.number)
	}
}

func (m *Model) forgetDeparted(number uint64) {
	m.departed = filter(m.departed, func(d *departedWaiter) bool { return d.number != number })
}

// recordOf returns the record with the request number of an acquire, or nil.
func (m *Model) recordOf(c Command) *departedWaiter {
	return first(m.departed, func(d *departedWaiter) bool { return c.Op.numbered() && d.number == c.Owner })
}

// restoreRank gives an acquire that returns the rank of its record.
func (m *Model) restoreRank(w *Waiter, d *departedWaiter) {
	switch {
	case w.Since < d.since: // its own stamp is earlier
	case d.tieBreak == 0:
		w.Since = d.since
	default:
		w.Since, w.tieBreak = d.since, d.tieBreak
	}
}
