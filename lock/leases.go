package lock

// After the loss of a majority, nothing may be granted until the old leases have run out. A
// survivor can only show how long they are at least, since it may lack the last entries.

// KeyLease is a time for which a key may stay held.
type KeyLease struct {
	Key    string // the first, if a lock has several; empty for the waiting period
	Length Time
}

func (l *KeyLease) raise(key []byte, length Time) {
	if length > l.Length {
		*l = KeyLease{string(key), length}
	}
}

// LongestLease returns the longest time for which the table knows that a key may stay held: the rest
// of a lease, the lease that a waiter has asked for, or the rest of the waiting period. It looks at
// every grant and waiter.
func (t *Table) LongestLease() KeyLease {
	longest := KeyLease{Length: t.WaitingPeriod()}
	for id := t.grants.byToken.First; id != 0; id = t.grants.links(id).Next {
		g := t.grants.At(id)
		longest.raise(t.keys.Bytes(g.firstKey), max(g.deadline(), t.now)-t.now)
	}
	for id := t.waiters.all.First; id != 0; id = t.waiters.allLinks(id).Next {
		w := t.waiters.At(id)
		longest.raise(t.keys.Bytes(t.waiters.claims.At(w.firstClaim).key), Time(w.leaseMillis)*millisecond)
	}
	return longest
}

// LongestLeaseIn returns the longest lease, or delay of a release, that a command of batch asks for.
// It stops at the first bytes that are no command.
func LongestLeaseIn(batch []byte) (longest KeyLease) {
	for c := new(command); len(batch) > 0; {
		length := c.decode(batch)
		if length == 0 {
			break
		}
		longest.raise(c.keys.first, c.lease)
		batch = batch[length:]
	}
	return longest
}
