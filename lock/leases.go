package lock

// After the loss of a majority, nothing may be granted until the old leases have run out. A
// survivor can only show how long they are at least, since it may lack the last entries.

// LongestLease returns the longest time for which the table knows that a key may stay held: the rest
// of a lease, the lease that a waiter has asked for, or the rest of the waiting period. It looks at
// every grant and waiter.
func (t *Table) LongestLease() Time {
	longest := t.WaitingPeriod()
	for id := t.grants.byToken.First; id != 0; id = t.grants.links(id).Next {
		longest = max(longest, max(t.grants.At(id).deadline(), t.now)-t.now)
	}
	for id := t.waiters.all.First; id != 0; id = t.waiters.allLinks(id).Next {
		longest = max(longest, Time(t.waiters.At(id).leaseMillis)*millisecond)
	}
	return longest
}

// LongestLeaseIn returns the longest lease, or delay of a release, that a command of batch asks for.
// It stops at the first bytes that are no command.
func LongestLeaseIn(batch []byte) (longest Time) {
	for c := new(command); len(batch) > 0; {
		length := c.decode(batch)
		if length == 0 {
			break
		}
		longest, batch = max(longest, c.lease), batch[length:]
	}
	return longest
}
