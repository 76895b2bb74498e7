package lockmodel

// Inspect returns what an inspect finds after the last entry, and how many wait for the key. The
// Reason is 0 for a key that nobody holds or waits for.
func (m *Model) Inspect(key string) (r Refusal, waiters int) {
	r.Key, waiters = key, len(m.queues[key])
	holders := byDeadline(filter(m.holders[key], func(g *Grant) bool { return !m.settings.TakeOverExpired || !m.expired(g) }))
	switch {
	case len(holders) > 0:
		g := holders[0]
		r.Reason, r.Holders, r.Label = RefusedHeld, len(holders), g.Label
		r.Held, r.Remaining = m.now-g.Granted, max(g.Deadline, m.now)-m.now
		if g.Done {
			r.Reason = RefusedDone
		}
	case m.waitingPeriod():
		r = m.periodRefusal(key)
	case m.firstAt(key) != nil:
		r.Reason, waiters = RefusedReserved, max(waiters, 1)
	}
	return r, waiters
}
