package lockmodel

import (
	"fmt"
	"slices"
	"strings"
)

// Spans of log time.
const (
	second      = 1_000_000_000
	millisecond = second / 1000
)

// Model is the lock table. Start must come before the first Apply. One
// goroutine at a time.
type Model struct {
	// Watch, if set, is called after each command with its outcomes, and with a nil
	// command after each time-out.
	Watch func(*Command, []Outcome)

	timeoutsPerEntry int
	now              uint64
	settings         Settings
	lastToken        uint64 // 0: none was ever issued
	arrivals         uint64
	keys             []*Key // the held ones, in the order of their grants, then of their names
	reserved         []*Key // nobody holds these, and the front of their queue is a set that waits for another
	outcomes         []Outcome
}

// New makes an empty table. timeoutsPerEntry is how many waiters at most get
// their TimedOut at the start of one entry.
func New(timeoutsPerEntry int) *Model {
	return &Model{timeoutsPerEntry: timeoutsPerEntry}
}

// Start applies a LeaderStart stamped now. It answers nobody.
func (m *Model) Start(now uint64, s Settings) {
	m.advance(now)
	if m.lastToken == 0 {
		s.TokenSeed = max(s.TokenSeed, m.settings.TokenSeed)
	}
	m.settings = s
	m.reserved = nil
	for _, k := range m.keys {
		k.Queue = nil
		k.Conn = 0
	}
}

// Apply applies one entry stamped now and returns its outcomes in order.
func (m *Model) Apply(now uint64, batch []Command) []Outcome {
	m.advance(now)
	m.outcomes = nil
	m.timeOut()
	for i, c := range batch {
		m.step(&batch[i], func() { m.apply(c) })
	}
	return m.outcomes
}

func (m *Model) step(c *Command, do func()) {
	before := len(m.outcomes)
	do()
	if m.Watch != nil {
		m.Watch(c, m.outcomes[before:])
	}
}

func (m *Model) advance(now uint64) {
	if now < m.now {
		panic(fmt.Sprintf("BUG: log time goes back from %d to %d", m.now, now))
	}
	m.now = now
}

func (m *Model) apply(c Command) {
	switch c.Op {
	case Acquire, AcquireSet:
		m.acquire(c)
	case Release, ReleaseSet:
		m.release(c)
	case Keep:
		m.keep(c)
	case Gone:
		m.gone(c)
	case Expire:
		m.expire(c)
	case Free:
		m.freeGrant(c)
	default:
		panic(fmt.Sprintf("BUG: unknown command %+v", c))
	}
}

// acquire is the same for a key and for a set of them.
func (m *Model) acquire(c Command) {
	names := c.names()
	switch {
	case m.available(names) && m.makeRoom(names):
		m.take(names, c)
	case m.available(names):
		m.answer(Busy, c.Conn, c.Owner, 0, names)
	case m.triesOnce(c):
		m.answer(TimedOut, c.Conn, c.Owner, 0, names)
	case m.queueFull(names), m.Waiters()+len(names) > int(m.settings.MaxWaiters), !m.makeRoom(names):
		m.answer(Busy, c.Conn, c.Owner, 0, names)
	default:
		m.enqueue(names, c)
	}
}

// available reports whether each key is free, or can be taken over.
func (m *Model) available(names []string) bool {
	for _, name := range names {
		k := m.find(name)
		if k != nil && !(m.settings.Lazy && m.held(k) && m.now >= k.Deadline) {
			return false
		}
	}
	return true
}

// take grants keys that are available. The waiters keep their places; what else
// the sets had that are taken over from is free.
func (m *Model) take(names []string, c Command) {
	var keys, freed []*Key
	for _, name := range names {
		k := m.find(name)
		if k == nil {
			k = &Key{Name: name}
		} else if m.held(k) {
			freed = append(freed, m.end(k)...)
		}
		keys = append(keys, k)
	}
	m.grant(keys, c.Conn, c.Owner, c.Lease)
	m.serve(freed)
}

func (m *Model) triesOnce(c Command) bool {
	if c.Op == AcquireSet {
		return c.WaitMillis == 0
	}
	return c.Wait == 0 && !m.settings.WaitZeroBlocks
}

func (m *Model) queueFull(names []string) bool {
	for _, name := range names {
		waiters := 0
		if k := m.find(name); k != nil {
			waiters = len(k.Queue)
		}
		if waiters >= int(m.settings.MaxWaitersPerKey) {
			return true
		}
	}
	return false
}

// release ends the grant of a token if it names just the keys of that grant.
func (m *Model) release(c Command) {
	names := c.names()
	grant := m.grantNamed(c.Token, names)
	switch {
	case grant == nil:
		m.answer(NotHeld, c.Conn, c.Owner, c.Token, names)
	case !slices.Equal(namesOf(grant), names):
		m.answer(Mismatch, c.Conn, c.Owner, c.Token, names)
	default:
		m.answer(Released, c.Conn, c.Owner, c.Token, names)
		m.serve(m.end(grant[0]))
	}
}

// grantNamed is what token holds, if the release of names is about that: of
// one key that key's grant, of a set any other set too.
func (m *Model) grantNamed(token uint64, names []string) []*Key {
	for _, k := range m.keys {
		if k.Token != token {
			continue
		}
		grant := m.grantOf(k)
		if slices.Contains(names, k.Name) || len(names) > 1 && len(grant) > 1 {
			return grant
		}
	}
	return nil
}

func (m *Model) keep(c Command) {
	k := m.find(c.Key)
	switch {
	case !m.holds(c.Token, k):
		m.answer(NotHeld, c.Conn, 0, c.Token, c.names())
	case len(m.grantOf(k)) > 1:
		m.answer(Mismatch, c.Conn, 0, c.Token, c.names())
	case m.now >= k.Deadline:
		m.answer(NotHeld, c.Conn, 0, c.Token, c.names())
	default:
		k.Deadline = max(k.Deadline, m.now+uint64(c.Lease)*second)
		m.answer(Kept, c.Conn, 0, c.Token, c.names())
	}
}

// gone ends a connection. Nobody is told: it is gone.
func (m *Model) gone(c Command) {
	var left []*Key
	for _, k := range m.all() {
		before := len(k.Queue)
		k.Queue = slices.DeleteFunc(k.Queue, func(w Waiter) bool { return w.Conn == c.Conn })
		if len(k.Queue) < before {
			left = append(left, k)
		}
	}
	m.serve(left)
	if !m.settings.ReleaseOnGone {
		return
	}
	for _, k := range slices.Clone(m.keys) {
		if m.held(k) && k.Conn == c.Conn {
			m.serve(m.end(k))
		}
	}
}

func (m *Model) expire(c Command) {
	if k := m.find(c.Key); m.holds(c.Token, k) && m.now >= k.Deadline {
		m.serve(m.end(k))
	}
}

// freeGrant ends the grant that a key is of, whatever else is.
func (m *Model) freeGrant(c Command) {
	k := m.find(c.Key)
	if !m.holds(c.Token, k) {
		m.answer(NotHeld, c.Conn, 0, c.Token, c.names())
		return
	}
	m.answer(Released, c.Conn, 0, c.Token, c.names())
	m.serve(m.end(k))
}

// timeOut answers waiters whose wait is over, the longest overdue first.
func (m *Model) timeOut() {
	for range m.timeoutsPerEntry {
		w := m.firstWait()
		if w == nil || m.now < w.Until {
			return
		}
		m.step(nil, func() { m.serve(m.turnAway(*w)) })
	}
}

// turnAway tells a waiter that its wait is over, and returns the keys that it
// waited for.
func (m *Model) turnAway(w Waiter) []*Key {
	m.answer(TimedOut, w.Conn, w.Owner, 0, w.Names)
	return m.leave(w)
}

// leave takes a waiter out of its queues, and returns the keys of these.
func (m *Model) leave(w Waiter) (keys []*Key) {
	for _, name := range w.Names {
		k := m.find(name)
		k.Queue = slices.DeleteFunc(k.Queue, func(o Waiter) bool { return o.Arrival == w.Arrival })
		keys = append(keys, k)
	}
	return keys
}

// makeRoom reports whether those keys that are not in the table may be. At the
// cap, in the lazy regime, it first frees what has expired and nobody waits for.
func (m *Model) makeRoom(names []string) bool {
	for {
		missing := 0
		for _, name := range names {
			if m.find(name) == nil {
				missing++
			}
		}
		if missing == 0 || len(m.all())+missing <= int(m.settings.MaxKeys) {
			return true
		}
		k := m.firstIdle()
		if !m.settings.Lazy || k == nil || m.now < k.Deadline {
			return false
		}
		m.serve(m.end(k))
	}
}

func (m *Model) enqueue(names []string, c Command) {
	until := m.now + uint64(c.Wait)*second
	if c.Op == AcquireSet {
		until = m.now + uint64(c.WaitMillis)*millisecond
	} else if c.Wait == 0 {
		until = Forever
	}
	m.arrivals++
	for _, name := range names {
		k := m.find(name)
		if k == nil {
			k = &Key{Name: name}
			m.reserved = append(m.reserved, k)
		}
		k.Queue = append(k.Queue, Waiter{names, c.Conn, c.Owner, c.Lease, until, m.arrivals})
	}
}

// serve hands on keys that may have lost their holder or a waiter, the first by
// name first, until nothing more can be granted.
func (m *Model) serve(keys []*Key) {
	for len(keys) > 0 {
		slices.SortFunc(keys, func(a, b *Key) int { return strings.Compare(a.Name, b.Name) })
		k := keys[0]
		keys = slices.DeleteFunc(keys, func(o *Key) bool { return o == k })
		switch {
		case m.held(k):
		case len(k.Queue) == 0:
			m.reserved = without(m.reserved, k)
		case m.now >= k.Queue[0].Until:
			keys = append(keys, m.turnAway(k.Queue[0])...)
		case m.ready(k.Queue[0]):
			w := k.Queue[0]
			m.grant(m.leave(w), w.Conn, w.Owner, w.Lease)
		}
	}
}

// ready reports whether a waiter is at the front of the queues of all its keys,
// and nobody holds any.
func (m *Model) ready(w Waiter) bool {
	for _, name := range w.Names {
		if k := m.find(name); m.held(k) || k.Queue[0].Arrival != w.Arrival {
			return false
		}
	}
	return true
}

// end ends the grant that k is of, and returns its keys, which nobody holds now.
func (m *Model) end(k *Key) []*Key {
	grant := m.grantOf(k)
	for _, k := range grant {
		m.free(k)
		m.reserved = append(m.reserved, k)
	}
	return grant
}

// grant makes conn the holder of keys, by a token above all before it.
func (m *Model) grant(keys []*Key, conn, owner uint64, lease uint16) {
	if m.lastToken == 0 {
		m.lastToken = m.settings.TokenSeed
	}
	m.lastToken++
	for _, k := range keys {
		k.Token, k.Conn, k.Owner = m.lastToken, conn, owner
		k.Granted, k.Deadline = m.now, m.now+uint64(lease)*second
		m.reserved = without(m.reserved, k)
		m.keys = append(m.keys, k)
	}
	m.answer(Granted, conn, owner, m.lastToken, namesOf(keys))
}

// free takes a key from those that are held.
func (m *Model) free(k *Key) { m.keys = without(m.keys, k) }

func without(keys []*Key, k *Key) []*Key {
	return slices.DeleteFunc(keys, func(o *Key) bool { return o == k })
}

// all is every key that is held or reserved.
func (m *Model) all() []*Key { return slices.Concat(m.keys, m.reserved) }

func (m *Model) find(name string) *Key {
	for _, keys := range [][]*Key{m.keys, m.reserved} {
		for _, k := range keys {
			if k.Name == name {
				return k
			}
		}
	}
	return nil
}

func (m *Model) held(k *Key) bool { return slices.Contains(m.keys, k) }

// holds reports whether token holds k, which may be nil.
func (m *Model) holds(token uint64, k *Key) bool { return k != nil && m.held(k) && k.Token == token }

// grantOf is the held keys that have the token of k.
func (m *Model) grantOf(k *Key) (grant []*Key) {
	for _, other := range m.keys {
		if other.Token == k.Token {
			grant = append(grant, other)
		}
	}
	return grant
}

func namesOf(keys []*Key) (names []string) {
	for _, k := range keys {
		names = append(names, k.Name)
	}
	return names
}

func (m *Model) answer(v Verdict, conn, owner, token uint64, names []string) {
	m.outcomes = append(m.outcomes, Outcome{v, conn, owner, token, names[0], len(names)})
}
