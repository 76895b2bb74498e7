package lock

import "slices"

// Forecast tells a leader what acquires will do to the table, before it proposes them. The table alone
// cannot, because it lacks the entries that are on their way: thousands of acquires may all find the
// same key free. So a Forecast remembers each acquire until its entry is applied.
//
// It changes nothing that is replicated. The zero value is ready, and is good for one Table.
type Forecast struct {
	claims []futureClaim     // in the order of the log
	demand map[uint64]demand // by the hash of a key
}

// Prospect is what an acquire is expected to do. Releases that are on their way are not considered.
type Prospect uint8

const (
	WillHold    Prospect = iota // it is certain not to wait
	WillWait                    // and may hold later
	WillFail                    // it tries once, and its key is taken
	WillReplace                 // it repeats a waiter or a grant that the table has
)

// Expected counts the keys of acquires that are not applied yet, by Prospect.
type Expected [WillReplace + 1]int

// futureClaim is one key of an acquire that is not applied yet.
type futureClaim struct {
	position uint64
	hash     uint64
	in       *Expected
	prospect Prospect
}

// demand sums up the future claims on one key.
type demand struct {
	claims  int32
	repeats int32 // of those, how many WillReplace
	holders int32 // the lowest limit that any has had
}

// Predict returns the Prospect of an acquire that follows all those that were added.
func (f *Forecast) Predict(t *Table, s *Sent) Prospect {
	c := &s.command
	c.hash = t.keys.Hash(c.keys.first)
	if f.isRepeat(t, c) {
		return WillReplace
	}
	free := !t.inWaitingPeriod()
	for i := 0; free && i < c.keys.count; i++ {
		free = t.staysOpen(t.findKey(c, i), c.limit, f.demand[t.hashOf(c, i)])
	}
	switch {
	case free:
		return WillHold
	case t.triesOnce(c):
		return WillFail
	}
	return WillWait
}

func (f *Forecast) isRepeat(t *Table, c *command) bool {
	if c.op == opAcquireExtended {
		return t.waiters.byRequest[c.owner] != 0 || t.grants.ofRequest(c.owner) != 0
	}
	if c.op != opAcquire || t.Detached() == 0 || !t.inGracePeriod() {
		return false
	}
	// Owners need not be unique, so any number of acquires may seem to repeat one waiter.
	return t.firstDetachedOf(ownerAtKey{c.owner, t.findKey(c, 0)}) != 0 && int(f.demand[c.hash].repeats) < t.Detached()
}

// staysOpen reports whether an acquire with limit l can have a key, which may be 0, after those of ahead.
func (t *Table) staysOpen(key keyID, l limit, ahead demand) bool {
	most, holders := l.holders(), 0
	if ahead.claims > 0 {
		most = min(most, int(ahead.holders))
	}
	if t.front(key) != 0 {
		return false
	}
	if t.holderCount(key) > 0 && !(t.settings.TakeOverExpired && t.allExpired(key)) {
		most, holders = min(most, t.lowestLimit(key)), t.holderCount(key)
	}
	return holders+int(ahead.claims) < most
}

// lowestLimit returns how many holders those of a key allow. It must have one.
func (t *Table) lowestLimit(key keyID) int {
	lowest := t.profiles.At(t.grants.At(t.keys.At(key).holder).profile).limit.holders()
	if s := t.sharersOf(key); s != nil {
		//tidy:unordered only the minimum counts
		for most := range s.withLimit {
			lowest = min(lowest, most)
		}
	}
	return lowest
}

func (t *Table) hashOf(c *command, i int) uint64 {
	if i == 0 {
		return c.hash
	}
	return t.keys.Hash(c.keys.at(i))
}

// Add notes the acquire for which Predict has just returned p, and counts it in e until Applied has
// passed its position. Positions must not decrease.
func (f *Forecast) Add(t *Table, s *Sent, p Prospect, position uint64, e *Expected) {
	if f.demand == nil {
		f.demand = map[uint64]demand{}
	}
	c := &s.command
	holders := int32(c.limit.holders())
	if c.keys.count > 1 && p != WillHold {
		holders = 1 // a set that waits reserves even the keys that have room
	}
	for i := range c.keys.count {
		hash := t.hashOf(c, i)
		d := f.demand[hash]
		if d.claims++; d.claims == 1 || holders < d.holders {
			d.holders = holders
		}
		if p == WillReplace {
			d.repeats++
		}
		f.demand[hash] = d
		f.claims = append(f.claims, futureClaim{position, hash, e, p})
	}
	e[p] += c.keys.count
}

// Applied forgets the acquires before a position, because the table shows what they have done, or
// they were given up.
func (f *Forecast) Applied(position uint64) {
	if len(f.claims) > 0 { // this much is inlined, and is all that a server without quotas pays
		f.forget(position)
	}
}

func (f *Forecast) forget(position uint64) {
	done := 0
	for ; done < len(f.claims) && f.claims[done].position < position; done++ {
		c := &f.claims[done]
		c.in[c.prospect]--
		d := f.demand[c.hash]
		if c.prospect == WillReplace {
			d.repeats--
		}
		if d.claims--; d.claims == 0 {
			delete(f.demand, c.hash)
		} else {
			f.demand[c.hash] = d
		}
	}
	f.claims = slices.Delete(f.claims, 0, done)
}
