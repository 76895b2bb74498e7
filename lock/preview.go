package lock

import "math"

// A leader asks these questions about commands that are not in the log yet. The answers are as of the last applied
// entry, and change nothing that is replicated.

// Holds reports whether the token of s holds its key.
func (t *Table) Holds(s *Sent) bool { return t.holderWithToken(t.keys.find(s.FirstKey), s.Token) != 0 }

// Repeats reports whether the acquire s would take the place of a waiter or a grant.
func (t *Table) Repeats(s *Sent) bool {
	if s.Repeatable {
		return t.waiters.byRequest[s.Number] != 0 || t.grants.ofRequest(s.Number) != 0
	}
	return s.command.op == opAcquire && t.inGracePeriod() && t.firstDetachedOf(ownerAtKey{s.Number, t.keys.find(s.FirstKey)}) != 0
}

// MayWait reports whether the acquire s waits if it cannot be granted at once.
func (t *Table) MayWait(s *Sent) bool { return !t.triesOnce(&s.command) }

// WouldWait reports whether the acquire s would become a waiter. wanted says that another acquire of one of its
// keys is ahead of it in the log.
func (t *Table) WouldWait(s *Sent, wanted bool) bool {
	s.command.hash = t.keys.Hash(s.FirstKey)
	a := attempt{command: &s.command, arrival: math.MaxUint64}
	t.assess(&a)
	return (!a.available || wanted && a.limit == exclusive) && t.MayWait(s)
}
