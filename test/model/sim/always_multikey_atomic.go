package sim

import "ticketing/lock"

// alwaysMultiKeyAtomic checks that each token in the table of h holds all keys of its set.
func alwaysMultiKeyAtomic(h *host) {
	var first lock.LockInfo // of the current token; the list is ordered by token
	held := 0
	check := func() {
		if held != first.Keys {
			checkKeySets.failf("on %v, %v is one of a set of %d keys, but its %v holds %d", h, keyList{first.Key}, first.Keys, token(first.Token), held)
		}
	}
	h.node.Locks(func(l *lock.LockInfo) bool {
		if l.Token != first.Token {
			check()
			first, held = *l, 0
		}
		held++
		return true
	})
	check()
}
