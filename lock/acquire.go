package lock

import "math"

// acquire decides an acquire: first by the state of its keys, then by its wait, then
// by the caps.
//
// Its predecessor, if not 0, is a detached waiter of the same client. The acquire takes over
// that position. No cap applies to it, or a change of leader could cost a client its turn.
func (t *Table) acquire(c *command, predecessor waiterID) {
	if predecessor == 0 && t.grantNewKey(c) {
		return
	}
	a := attempt{command: c, arrival: math.MaxUint64, since: t.now}
	if predecessor != 0 {
		w := t.waiters.At(predecessor)
		a.arrival, a.since = w.arrival(), w.since
	}
	t.assess(&a)
	switch {
	case a.available && (predecessor != 0 || t.fitsKeyCap(&a)) && t.TokensLeft() > 0:
		t.grantAtOnce(&a)
	case a.available:
		t.recordAttempt(&a, t.whichCap(&a))
		t.answer(Busy, c)
	case t.triesOnce(c):
		t.recordAttempt(&a, TriedOnce)
		t.refuseTry(&a)
	case predecessor != 0:
		t.resume(predecessor, c)
		return
	case t.fitsWaiterCaps(&a) && t.fitsKeyCap(&a):
		t.enqueue(c, t.addMissingKeys(c, a.found()))
	default:
		t.recordAttempt(&a, t.whichCap(&a))
		t.answer(Busy, c)
	}
	if predecessor != 0 {
		t.removeWaiter(predecessor)
	}
}

// grantNewKey is a short cut for the most common acquire: of one key that nobody holds or waits
// for, with no cap in the way. It reports false for any other, and changes nothing then.
func (t *Table) grantNewKey(c *command) bool {
	if c.keys.count > 1 || t.inWaitingPeriod() || !t.hasSpaceFor(1) || t.TokensLeft() == 0 || t.keys.Find(c.hash, c.keys.first) != 0 {
		return false
	}
	t.grant(t.requesterOf(c), t.notes.intern(c.note()), t.now, []keyID{t.keys.Add(c.hash, c.keys.first)})
	return true
}

// attempt is an acquire that is being decided.
type attempt struct {
	*command
	arrival uint64 // its position in the queues
	since   Time   // when its client began to wait

	// Set by assess.
	ids       keyBuffer // 0 for a key that is not in the table
	access    [SetMax]access
	available bool // no key is blocked, and there is no waiting period
}

func (a *attempt) found() []keyID { return a.ids[:a.keys.count] }

// access says whether an acquire can have a key now.
type access uint8

const (
	blocked  access = iota
	open            // it has room, and nobody waits ahead
	takeOver        // it can, once the key's expired holders are ended
)

// assess looks up the keys of a, and notes for each whether a can have it now.
func (t *Table) assess(a *attempt) {
	a.available = !t.inWaitingPeriod()
	for i := range a.found() {
		a.ids[i], a.access[i] = t.findKey(a.command, i), open
		if a.ids[i] != 0 {
			a.access[i] = t.accessTo(a.ids[i], a)
			a.available = a.available && a.access[i] != blocked
		}
	}
}

// accessTo reports whether a can have one key now: it must have room, and nobody may wait
// ahead. Only a standalone server ends expired holders on the spot; in a cluster they hold
// until the leader's Expire.
func (t *Table) accessTo(key keyID, a *attempt) access {
	front := t.front(key)
	switch {
	case t.settings.TakeOverExpired && t.allExpired(key):
		return takeOver // the only way past a queue
	case front != 0 && t.waiters.At(front).arrival() < a.arrival:
		return blocked
	case t.hasRoom(key, a.limit):
		return open
	case t.settings.TakeOverExpired && t.hasRoomWithoutExpired(key, a.limit):
		return takeOver
	}
	return blocked
}

// triesOnce reports whether an acquire must be refused rather than wait. That is what wait 0
// means, except in an A under WaitZeroBlocks, where it means to wait without limit.
func (t *Table) triesOnce(c *command) bool {
	return c.wait == 0 && (c.op != opAcquire || !t.settings.WaitZeroBlocks)
}

func (t *Table) grantAtOnce(a *attempt) {
	for i := range a.found() {
		for a.access[i] == takeOver && t.firstHolderExpired(a.ids[i]) {
			t.endGrant(t.keys.At(a.ids[i]).holder, EndExpired)
			t.findKeys(a.command, &a.ids) // keys may have left the table with it
		}
	}
	t.grant(t.requesterOf(a.command), t.notes.intern(a.note()), a.since, t.addMissingKeys(a.command, a.found()))
}

// detachedOfOwner returns the predecessor of an A: the first detached waiter with its
// key and owner. Owners need not be unique, so a holder or an attached waiter with the same
// owner may be another client, and is left alone.
func (t *Table) detachedOfOwner(c *command) waiterID {
	for t.Detached() > 0 && t.inGracePeriod() {
		id := t.firstDetachedOf(ownerAtKey{c.owner, t.findKey(c, 0)})
		if id == 0 {
			break
		}
		if !t.overdue(id) {
			t.observers.stats.PositionsResumed++
			return id
		}
		t.dismiss(id)
	}
	return 0
}

// request decides a Q. A client that got no answer repeats it with the same number and
// a higher try, and the repeat replaces what the earlier try left in the table.
func (t *Table) request(c *command) {
	if id := t.waiters.byRequest[c.owner]; id != 0 {
		t.repeatWaiter(c, id)
	} else if id := t.grants.ofRequest(c.owner); id != 0 {
		t.repeatGrant(c, id)
	} else {
		t.acquire(c, 0)
	}
}

func (t *Table) repeatWaiter(c *command, id waiterID) {
	w := t.waiters.At(id)
	lapsed := !t.attached(w) && !t.inGracePeriod()
	switch {
	case t.overdue(id) || lapsed: // the position is lost, and c is a new request
		t.dismiss(id)
		t.grantWaiters()
		t.acquire(c, 0)
	case !t.supersedes(c, w.profile, t.waiterKeys(w, new(keyBuffer))): // c is stale
		t.answer(TimedOut, c)
	case t.attached(w): // the earlier try ends, and c takes its position
		t.refuseWaiter(id)
		t.detach(id)
		t.acquire(c, id)
	default: // c resumes a detached waiter
		t.observers.stats.PositionsResumed += t.positionCount(w)
		t.acquire(c, id)
	}
}

func (t *Table) repeatGrant(c *command, id grantID) {
	switch g := t.grants.At(id); {
	case t.lingers(id), !t.supersedes(c, g.profile, t.grantKeys(g, new(keyBuffer))):
		t.answer(TimedOut, c)
	case t.expired(id):
		t.forgetRequest(id)
		t.acquire(c, 0)
	case t.TokensLeft() == 0:
		t.answer(Busy, c)
	default: // a new token for the same keys, with no hand-off in between
		t.endGrant(id, EndReplaced)
		t.grant(t.requesterOf(c), t.notes.intern(c.note()), t.now, t.addMissingKeys(c, t.findKeys(c, new(keyBuffer))))
	}
}

// supersedes reports whether c is a later try of the same request. An earlier try that was
// delayed in the network is not, and must not end a grant that its client relies on.
func (t *Table) supersedes(c *command, earlier profileID, keys []keyID) bool {
	p := t.profiles.At(earlier)
	return c.try > p.try && c.limit == p.limit && t.namesExactly(c, keys)
}

// fitsWaiterCaps reports whether an acquire may wait. Detached waiters within their own
// cap count for no other.
func (t *Table) fitsWaiterCaps(a *attempt) bool {
	return !t.anyQueueFull(a) && t.Waiters()+t.surplus()+len(a.found()) <= t.settings.waiterCap()
}

func (t *Table) anyQueueFull(a *attempt) bool {
	for _, key := range a.found() {
		if uint32(t.queueLen(key)) >= t.settings.MaxWaitersPerKey {
			return true
		}
	}
	return false
}

// surplus is by how much holds and detached waiters exceed their caps. No cap applies to a
// hand-off, so readers that queue behind a writer could add holds without end. Rules 4 therefore
// count the surplus as if it were still waiting.
func (t *Table) surplus() int {
	if !t.bounded() {
		return 0
	}
	return max(0, t.Keys()-t.settings.keyCap()) + max(0, t.Detached()-t.settings.waiterCap())
}

// fitsKeyCap reports whether an acquire stays within the cap on holds and reserved
// keys. A standalone server makes space by ending expired grants that nobody waits for.
func (t *Table) fitsKeyCap(a *attempt) bool {
	for {
		needed := t.spaceNeeded(a)
		if needed == 0 || t.hasSpaceFor(needed) {
			return true
		}
		if !t.settings.TakeOverExpired || !t.endFirstUnwanted() {
			return false
		}
		t.assess(a)
	}
}

func (t *Table) hasSpaceFor(holds int) bool {
	return t.Keys()+t.Reserved()+holds <= t.settings.keyCap() && t.keys.Len()+holds <= CountMax
}

// spaceNeeded is how many holds an acquire adds if it is granted, or else how many
// keys it reserves by waiting.
func (t *Table) spaceNeeded(a *attempt) (n int) {
	for i, key := range a.found() {
		if a.access[i] == open && (a.available || t.holderCount(key) == 0) {
			n++
		}
	}
	return n
}
