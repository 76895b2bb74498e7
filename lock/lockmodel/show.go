package lockmodel

import (
	"cmp"
	"slices"
)

// List returns one row for each hold, by token and then by key.
func (m *Model) List() []Key {
	list := make([]Key, 0, m.Keys())
	queues := map[string][]Waiter{} // one copy for all holders of a key
	for _, g := range m.grants {
		for _, key := range g.Keys {
			if queues[key] == nil {
				queues[key] = copies(m.queues[key])
			}
			list = append(list, Key{key, *g, queues[key]})
		}
	}
	return list
}

// Key returns a key with the holder that expires first.
func (m *Model) Key(name string) (k Key, held bool) {
	k = Key{Name: name, Queue: copies(m.queues[name])}
	held = len(m.holders[name]) > 0
	if held {
		k.Grant = *byDeadline(m.holders[name])[0]
	}
	return k, held
}

// Holders returns the grants of a key, by token.
func (m *Model) Holders(key string) []Grant { return copies(m.holders[key]) }

// Holds reports whether token holds key.
func (m *Model) Holds(key string, token uint64) bool { return m.holder(key, token) != nil }

// CountByHolder counts the waiters and the live grants that have the holder ID of c and one of its keys.
func (m *Model) CountByHolder(c Command) int {
	waiters, grants := m.byHolder(c)
	return len(waiters) + len(grants)
}

// LastEnd returns the newest record of the history.
func (m *Model) LastEnd() (End, bool) {
	if len(m.history) == 0 {
		return End{}, false
	}
	return m.history[len(m.history)-1], true
}

// Losses returns how often an acquire has gone without a key in that way, under rules 4.
func (m *Model) Losses(l Loss) int { return m.losses[l] }

// DetachedAt returns the detached waiters of a key, by arrival.
func (m *Model) DetachedAt(key string) []Waiter {
	return copies(filter(m.waiters, func(w *Waiter) bool { return w.Detached && slices.Contains(w.Keys, key) }))
}

// Keys counts the holds, including expired ones.
func (m *Model) Keys() (n int) {
	for _, g := range m.grants {
		n += len(g.Keys)
	}
	return n
}

// Reserved counts the keys that have a queue and no holder.
func (m *Model) Reserved() (n int) {
	//tidy:unordered it only counts
	for key := range m.queues {
		if len(m.holders[key]) == 0 {
			n++
		}
	}
	return n
}

// Waiters counts the attached waiters, each once per key.
func (m *Model) Waiters() int { return m.countWaiters(false) }

// Detached counts the detached waiters, each once per key.
func (m *Model) Detached() int { return m.countWaiters(true) }

func (m *Model) countWaiters(detached bool) (n int) {
	for _, w := range m.waiters {
		if w.Detached == detached {
			n += len(w.Keys)
		}
	}
	return n
}

// LastToken returns the token counter, or 0 if no token was ever issued.
func (m *Model) LastToken() uint64 { return m.lastToken }

// NextWait returns a time from which an empty entry has work to do.
func (m *Model) NextWait() (uint64, bool) {
	next := uint64(Forever)
	if w := m.firstWait(); w != nil {
		next = w.Until
	}
	if w := m.firstAway(); w != nil {
		next = min(next, w.awayUntil)
	}
	if m.Detached() > 0 {
		next = min(next, m.graceEnd)
	}
	if m.waitingPeriod() {
		next = min(next, m.period.end)
	}
	if len(m.paused)+len(m.closing) > 0 || first(m.waiters, isStranded) != nil || m.Detached() > int(m.settings.MaxWaiters) {
		next = m.now
	}
	if next == Forever {
		return 0, false
	}
	return next, true
}

// NextExpiry returns the earliest deadline of a grant; with onlyWaited, of one that
// somebody waits for.
func (m *Model) NextExpiry(onlyWaited bool) (uint64, bool) {
	for _, g := range byDeadline(m.grants) {
		if m.waited(g) || !onlyWaited {
			return g.Deadline, true
		}
	}
	return 0, false
}

// Expires returns up to limit Expire commands that are due at now: first for the grants
// that somebody waits for and then, unless onlyWaited, for the others.
func (m *Model) Expires(now uint64, onlyWaited bool, limit int) (due []Command) {
	expired := byDeadline(filter(m.grants, func(g *Grant) bool { return now >= g.Deadline }))
	grants := filter(expired, m.waited)
	if !onlyWaited {
		grants = append(grants, filter(expired, m.idle)...)
	}
	for _, g := range grants[:min(limit, len(grants))] {
		due = append(due, Command{Op: Expire, Token: g.Token, Key: g.Keys[0]})
	}
	return due
}

func (m *Model) waited(g *Grant) bool {
	return slices.ContainsFunc(g.Keys, func(key string) bool { return len(m.queues[key]) > 0 })
}

func (m *Model) idle(g *Grant) bool { return !m.waited(g) }

// firstWait returns the first waiter by deadline and then by arrival, or nil.
func (m *Model) firstWait() (earliest *Waiter) {
	for _, w := range m.waiters {
		if earliest == nil || w.Until < earliest.Until {
			earliest = w
		}
	}
	return earliest
}

func byDeadline(grants []*Grant) []*Grant {
	return slices.SortedFunc(slices.Values(grants), func(a, b *Grant) int {
		return cmp.Or(cmp.Compare(a.Deadline, b.Deadline), cmp.Compare(a.Token, b.Token))
	})
}
