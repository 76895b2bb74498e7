package lockmodel

import (
	"cmp"
	"slices"
)

// List returns a copy of the held keys, each with its queue, in the order of
// their grants; those of a set in the order of their names.
func (m *Model) List() []Key {
	var list []Key
	for _, k := range m.keys {
		shown := *k
		shown.Queue = slices.Clone(k.Queue)
		list = append(list, shown)
	}
	return list
}

// Key returns a copy of a held or reserved key, or the zero Key for a free one.
func (m *Model) Key(name string) (shown Key, held bool) {
	k := m.find(name)
	if k == nil {
		return Key{}, false
	}
	shown = *k
	shown.Queue = slices.Clone(k.Queue)
	return shown, m.held(k)
}

// Keys is how many keys are held, expired ones that nothing has freed included.
func (m *Model) Keys() int { return len(m.keys) }

// Reserved is how many keys nobody holds and nobody can have, since the front of
// their queue is a set that waits for another key.
func (m *Model) Reserved() int { return len(m.reserved) }

// Waiters is how many acquires wait, over all keys, a set counting as often as it
// has keys.
func (m *Model) Waiters() int {
	n := 0
	for _, k := range m.all() {
		n += len(k.Queue)
	}
	return n
}

// LastToken is the last token issued; 0 if none ever was.
func (m *Model) LastToken() uint64 { return m.lastToken }

// NextWait is when the next wait is over, or was.
func (m *Model) NextWait() (uint64, bool) {
	w := m.firstWait()
	if w == nil || w.Until == Forever {
		return 0, false
	}
	return w.Until, true
}

// NextExpiry is the earliest deadline of a grant; with onlyWaited, of one with a
// key that has waiters.
func (m *Model) NextExpiry(onlyWaited bool) (uint64, bool) {
	for _, k := range m.byDeadline() {
		if m.waited(k) || !onlyWaited {
			return k.Deadline, true
		}
	}
	return 0, false
}

// Expires returns the Expire commands that would do something at now, the
// earliest deadline first, at most limit; with onlyWaited, of grants with a key
// that has waiters. One of a set names its first key.
func (m *Model) Expires(now uint64, onlyWaited bool, limit int) []Command {
	var due []Command
	for _, k := range m.byDeadline() {
		if now >= k.Deadline && (m.waited(k) || !onlyWaited) && len(due) < limit {
			due = append(due, Command{Op: Expire, Token: k.Token, Key: k.Name})
		}
	}
	return due
}

// firstIdle is the first key of the grant that expires first (or did) among those
// without waiters.
func (m *Model) firstIdle() *Key {
	for _, k := range m.byDeadline() {
		if !m.waited(k) {
			return k
		}
	}
	return nil
}

// waited reports whether somebody waits for a key of the grant that k is of.
func (m *Model) waited(k *Key) bool {
	return slices.ContainsFunc(m.grantOf(k), func(k *Key) bool { return len(k.Queue) > 0 })
}

// firstWait is the waiter whose wait ends first, or nil.
func (m *Model) firstWait() (first *Waiter) {
	for _, k := range m.all() {
		for i := range k.Queue {
			if first == nil || k.Queue[i].before(*first) {
				first = &k.Queue[i]
			}
		}
	}
	return first
}

func (w Waiter) before(o Waiter) bool {
	return w.Until < o.Until || w.Until == o.Until && w.Arrival < o.Arrival
}

// byDeadline returns the first key of each grant, ordered by deadline, then by
// token.
func (m *Model) byDeadline() []*Key {
	var keys []*Key
	for i, k := range m.keys {
		if i == 0 || m.keys[i-1].Token != k.Token {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b *Key) int {
		return cmp.Or(cmp.Compare(a.Deadline, b.Deadline), cmp.Compare(a.Token, b.Token))
	})
	return keys
}
