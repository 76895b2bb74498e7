package node

import "ticketing/consensus"

// watchdog notices that the connection to another member has gone silent.
//
// TCP can't: a proxy between two members may keep acknowledging bytes that it no
// longer forwards. Nor can the receiver help, since its hanging up may not get
// through either. So the sender, which has dialled, expects answers, pings when
// there are none, and dials again when that does not help.
type watchdog struct {
	// Events of this round: an answer came, a new connection was made, a large message was sent
	// or received. They arrive without a time, so tick notes the time and clears them.
	answered, connected, bulk bool

	up         bool // the member has answered within about silentIntervals, and not disconnected since
	answeredAt consensus.MonotonicTime
	waitFrom   consensus.MonotonicTime // silence counts from here
	pingAt     consensus.MonotonicTime // when to ping, unless an answer comes first
	// awaitedUntil is when a member that has had no chance to answer has had it: it is a new contact,
	// or this process has just started or was paused. Until then it is neither up nor known to be down.
	awaitedUntil consensus.MonotonicTime
	// bulkUntil delays hanging up: on a slow link answers queue behind a large
	// message, and a new connection would only start it over.
	bulkUntil consensus.MonotonicTime

	reports reportExchange // what the pings carry
	pace    paceExchange
}

// carried notes a message in either direction, other than this node's own pings.
func (w *watchdog) carried(m *consensus.Message) {
	w.bulk = w.bulk || m.Size() >= bulkBytes
	if r, ok := reportIn(m); ok {
		w.reports.received, w.reports.arrived = r, true
	}
}

// tick ends a round, and says what is to be done about the connection.
func (w *watchdog) tick(now, interval consensus.MonotonicTime) (ping, redial bool) {
	// A tick that is this late means that this process was paused. The silence then says
	// nothing about the connection, and is counted afresh.
	paused := now > w.pingAt+interval
	if paused || w.pingAt == 0 {
		w.awaitedUntil = now + silentIntervals*interval
	}
	switch {
	case w.answered:
		w.awaitedUntil = 0
		w.up, w.answeredAt, w.waitFrom, w.pingAt = true, now, now, now+interval
	case w.connected, paused:
		w.waitFrom, w.pingAt = now, now
	}
	if w.bulk {
		w.bulkUntil = w.waitFrom + bulkIntervals*interval
	}
	w.answered, w.connected, w.bulk = false, false, false
	if now < w.pingAt {
		return false, false
	}
	w.pingAt = now + interval
	w.up = w.up && now < w.answeredAt+silentIntervals*interval
	if now < max(w.waitFrom+silentIntervals*interval, w.bulkUntil) {
		return true, false
	}
	w.waitFrom = now
	return false, true
}

// watchMembers adds the pings and redials that are due to out.
func (n *Node) watchMembers(out *Output) {
	if n.cfg.PingInterval == 0 {
		return
	}
	n.checkHealth()
	for i := range n.others {
		m := &n.others[i]
		ping, redial := m.watchdog.tick(n.now, n.cfg.PingInterval)
		m.stale = m.stale && !m.watchdog.up // the member answers, so what was rejected is a copy beside it
		if ping = n.exchangeReports(m) || ping; ping {
			out.Sends = append(out.Sends, consensus.Send{To: m.id, Message: n.stats.health.own.ping(n.cfg.Consensus.Node)})
		}
		if m.watchdog.pace.tick(n.now, n.cfg.PingInterval, ping) {
			if pace := n.ownPace(); pace != (Pace{}) {
				out.Sends = append(out.Sends, consensus.Send{To: m.id, Message: pace.ping(n.cfg.Consensus.Node)})
			}
		}
		if redial {
			out.Redials = append(out.Redials, m.id)
		}
	}
}
