package lock

import "slices"

// NextWait returns when waiters next need an entry, even an empty one: a wait, a time away, the grace
// period or the waiting period has ended, or an entry has left work over.
func (t *Table) NextWait() (Time, bool) {
	paused := t.handOffs.paused.Len() > 0 && !t.inWaitingPeriod()
	if paused || len(t.closing) > 0 || t.anyUnresumable() || t.Detached() > t.settings.waiterCap() {
		return t.now, true
	}
	at, ok := t.waiters.deadlines.Next()
	if first, _, anyAway := t.waiters.away.Min(); anyAway && (!ok || first.until < Time(at)) {
		at, ok = uint64(first.until), true
	}
	if t.Detached() > 0 && (!ok || t.graceEnd < Time(at)) {
		at, ok = uint64(t.graceEnd), true
	}
	if t.inWaitingPeriod() && (!ok || t.period.end < Time(at)) {
		return t.period.end, true
	}
	return Time(at), ok
}

// NextExpiry returns the earliest deadline of a grant; with onlyWaited, of one that has a
// queue at one of its keys.
func (t *Table) NextExpiry(onlyWaited bool) (Time, bool) {
	at, ok := t.keys.contended.Next() // this covers the grants that are set aside
	if first, held := t.grants.deadlines.Next(); !onlyWaited && held && (!ok || first < at) {
		return Time(first), true
	}
	return Time(at), ok
}

// AppendExpires appends to b an Expire for up to max grants that are expired at now, and
// returns how many, and how many of those are done. Those that somebody waits for come first,
// so that a mass expiry does not delay them; with onlyWaited there are no others. It also stops
// at maxBytes, which it exceeds by less than one Expire. It does not change the table.
func (t *Table) AppendExpires(b []byte, now Time, onlyWaited bool, max, maxBytes int) (out []byte, n, done int) {
	if first, ok := t.NextExpiry(onlyWaited); !ok || first > now {
		return b, 0, 0 // as in nearly every round
	}
	due := &t.grants.due
	due.ids = due.ids[:0]
	t.keys.contended.EachDue(uint64(now), func(details keyDetailsID) bool {
		t.eachHolder(t.keys.details.At(details).key, func(id grantID) bool {
			if len(due.ids) >= max || t.grants.At(id).deadline() > now {
				return false
			}
			if !due.seen[id] { // a key set may have several queues
				due.ids, due.seen[id] = append(due.ids, id), true
			}
			return true
		})
		return len(due.ids) < max
	})
	slices.SortFunc(due.ids, func(a, b grantID) int { return expiryOf(t.grants.At(a)).compare(expiryOf(t.grants.At(b))) })
	if !onlyWaited && len(due.ids) < max {
		t.grants.deadlines.EachDue(uint64(now), func(id grantID) bool {
			if !due.seen[id] {
				due.ids = append(due.ids, id)
			}
			return len(due.ids) < max
		})
	}
	end := len(b) + maxBytes
	for _, id := range due.ids {
		if g := t.grants.At(id); len(b) < end {
			b = AppendExpire(b, g.token(), t.keys.Bytes(g.firstKey))
			n++
			if t.done(id) {
				done++
			}
		}
		delete(due.seen, id)
	}
	return b, n, done
}

type dueGrants struct {
	ids  []grantID
	seen map[grantID]bool // those of ids that somebody waits for
}
