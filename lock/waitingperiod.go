package lock

// A log that replaces a lost one knows nothing of the locks that are still held. So its first entry
// may begin a waiting period, in which nothing is granted and the old leases run out. Acquires
// wait as they would behind a holder. Renewals and releases get NotHeld, as the table is empty.
//
// Every key that has a queue is paused meanwhile. The entries after the end then grant the
// waiters a slice at a time, however many have gathered.

// WaitingPeriod returns how much of the waiting period was left at the last entry, or 0.
func (t *Table) WaitingPeriod() Time { return max(t.grantsFrom, t.now) - t.now }

func (t *Table) inWaitingPeriod() bool { return t.grantsFrom != 0 }

// beginWaitingPeriod is for the first entry of a log. A later one must not begin it again, or a
// server that restarts now and then would never grant anything.
func (t *Table) beginWaitingPeriod(length Time) {
	if length > 0 && t.bounded() {
		t.grantsFrom = t.after(length)
	}
}

func (t *Table) endWaitingPeriodIfDue() {
	if t.now >= t.grantsFrom {
		t.grantsFrom = 0
	}
}

// refuseForWaitingPeriod answers an acquire that asks why it has timed out.
func (t *Table) refuseForWaitingPeriod(o *Outcome, firstKey []byte) {
	o.Refusal = &Refusal{Reason: RefusedWaitingPeriod, Key: string(firstKey), Remaining: t.WaitingPeriod()}
	t.observers.sink.Outcome(o)
}
