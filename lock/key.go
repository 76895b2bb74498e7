package lock

import "ticketing/lock/internal/container"

// The records of the table and their links
//
// The table may have millions of locks, and nearly all are plain: one key with one holder.
// So a key and a grant are small records with only what a plain lock needs, and the rest
// is in "details" that are made on demand. Records refer to each other by 32-bit IDs, which
// are half the size of pointers and cost the garbage collector nothing. ID 0 means none.
// The ID of a freed record is used again, so every link to it must be removed first.
//
//	keyRecord ── holder ──▶ grant ── firstKey ──▶ keyRecord
//	    │                     └─ by token ──▶ grantDetails (all keys; place in a semaphore)
//	    └─ details ──▶ keyDetails
//	                     ├─ sharers ──▶ every grant that holds the key, if it has had several at once
//	                     ├─ keeping, yielding ──▶ claim, claim, ...  (of all waiters)
//	                     └─ queue ────▶ claim, claim, ...  (of the attached waiters)
//
//	waiter ── firstClaim ──▶ claim ── next ──▶ claim ...  (each names its waiter and its key)
//
// A grant is an acquire that has succeeded, and a waiter is one that waits. Either may name
// several keys. A waiter must then stand in several lists at once, so it has one claim for
// each key, and the claims are what the keys link. Each grant and waiter also refers to a
// profile, which many of them share: who the client is, and how many holders it allows the key.
// Its note, if it has one, is stored apart (note.go).
//
// A waiter is attached while it has a connection to the current leader. A change of leader
// detaches it, or removes it if its client has no way to resume it. A detached waiter keeps its
// claims, and with them its position, but is in no queue. Waiters and queues
// carry the number of the leader's term, so raising Table.term detaches all waiters and empties
// all queues without visiting any.
//
// Only insertGrant and endGrant link and unlink a grant as a whole, and insertWaiter and
// removeWaiter a waiter. The invariants on the fields hold between commands; a build with
// the tag "invariants" checks them.
//
// A plain lock is a grant of 56 bytes, a key record of 8, the key's bytes and a slot in the index. A call ID or a
// holder ID is stored in the profile, so a grant that has one shares its profile with no other, and is indexed at each
// of its keys.

type (
	keyID        uint32
	keyDetailsID uint32
)

// keyBuffer has space for the keys of one grant. It stays on the stack. The keys of a waiter or a
// command are appended to it, so that only those of a large pool go to the heap.
type keyBuffer [SetMax]keyID

// keyRecord exists while a key has a holder or a waiter.
type keyRecord struct {
	// holder is 0 if nobody holds the key. Of several holders it is the first to expire.
	holder grantID
	// details is set exactly if the key has a waiter or sharers. So holder and details are
	// never both 0: such a key is removed.
	details keyDetailsID
}

// keyDetails is the rest of a key that has waiters, or has had several holders at once.
type keyDetails struct {
	key keyID
	// changed is true while the key is in handOffs.changed: it has lost a holder or a waiter,
	// and its next waiter has not been looked at yet. That keeps the key in the table, even if
	// it is unused. It is false between commands.
	changed bool
	// hasAside is true if one of its holders may have been taken out of grants.deadlines
	// because this key has a queue. They must be put back when the queue ends.
	hasAside bool
	// sharers has all holders, keyRecord.holder included, from when a second one comes until
	// the last one goes. It is nil otherwise.
	sharers *sharers
	// queue has those of the claims whose waiters are attached.
	queue queue
	// Each waiter of the key, attached or not, has a claim in one of these two. See keeper.go.
	keeping, yielding line
}

// keys is all keys. Each key with a queue is either in contended or counted in reserved.
type keys struct {
	*container.KeyMap[keyID, keyRecord]
	details   container.Slab[keyDetailsID, keyDetails]
	contended container.DeadlineQueue[keyDetailsID] // keys with a queue and a holder, by the first holder's deadline
	reserved  int                                   // keys with a queue and no holder
	holds     int                                   // the sum of the holders of all keys
}

func (ks *keys) init() {
	ks.KeyMap = container.NewKeyMap[keyID, keyRecord]()
	ks.contended = container.NewDeadlineQueue(func(id keyDetailsID) *container.Timer[keyDetailsID] {
		return &ks.details.At(id).queue.expiry
	})
}

func (ks *keys) find(key []byte) keyID { return ks.Find(ks.Hash(key), key) }

// findOrAdd returns the ID of a key. The caller must give a new one a holder or a waiter.
func (ks *keys) findOrAdd(key []byte) keyID {
	hash := ks.Hash(key)
	if id := ks.Find(hash, key); id != 0 {
		return id
	}
	return ks.Add(hash, key)
}

// findFirstKey returns the first key of a command, or 0 if it is not in the table.
func (t *Table) findFirstKey(c *command) keyID { return t.keys.Find(c.hash, c.keys.first) }

// findKeys is findFirstKey for all keys of a command.
func (t *Table) findKeys(c *command, buffer *keyBuffer) []keyID {
	return t.appendFoundKeys(buffer[:0], c)
}

func (t *Table) appendFoundKeys(ids []keyID, c *command) []keyID {
	ids = append(ids, t.findFirstKey(c))
	for at := 0; at < len(c.keys.others); {
		var key []byte
		key, at = textAt(c.keys.others, at)
		ids = append(ids, t.keys.find(key))
	}
	return ids
}

// addKey adds key i of a command, which is not in the table. The caller must give it a holder or a
// waiter, or it would stay in the table for ever.
func (t *Table) addKey(c *command, i int) keyID {
	if i == 0 {
		return t.keys.Add(c.hash, c.keys.first)
	}
	key := c.keys.at(i)
	return t.keys.Add(t.keys.Hash(key), key)
}

// detailsOf returns the details of a key, or nil if it has none. key may be 0.
func (t *Table) detailsOf(key keyID) *keyDetails {
	if key != 0 {
		if id := t.keys.At(key).details; id != 0 {
			return t.keys.details.At(id)
		}
	}
	return nil
}

func (t *Table) ensureDetails(key keyID) *keyDetails {
	d := t.detailsOf(key)
	if d == nil {
		t.keys.At(key).details, d = t.keys.details.Add()
		d.key = key
	}
	return d
}

// dropIfUnused frees the details of a key if nothing needs them, and then the key itself if
// nobody holds it. The key must have details.
func (t *Table) dropIfUnused(key keyID) {
	k := t.keys.At(key)
	if d := t.keys.details.At(k.details); d.changed || d.sharers != nil || !d.keeping.empty() || !d.yielding.empty() {
		return
	}
	t.keys.details.Remove(k.details)
	k.details = 0
	if k.holder == 0 {
		t.keys.Remove(key)
	}
}

func (t *Table) addHolder(key keyID, id grantID) {
	t.keys.holds++
	k := t.keys.At(key)
	if k.holder == 0 {
		k.holder = id
	} else {
		d := t.ensureDetails(key)
		if d.sharers == nil {
			d.sharers = newSharers()
			t.addSharer(d.sharers, k.holder)
		}
		t.addSharer(d.sharers, id)
	}
	if k.details != 0 {
		t.holdersChanged(k)
	}
}

// removeHolder takes a holder out of a key. A key without details had no other holder and no
// waiter, and goes at once. Any other stays until grantWaiters has looked at its queue.
func (t *Table) removeHolder(key keyID, id grantID) {
	t.keys.holds--
	k := t.keys.At(key)
	if k.details == 0 {
		t.keys.Remove(key)
		return
	}
	if d := t.keys.details.At(k.details); d.sharers != nil && d.sharers.Len() > 1 {
		t.removeSharer(d.sharers, id)
	} else {
		k.holder, d.sharers = 0, nil
	}
	t.holdersChanged(k)
	if t.anyStalled() {
		t.unstallFront(key)
	}
	t.markChanged(key)
}

func (t *Table) holderRenewed(key keyID, id grantID, old expiry) {
	if s := t.sharersOf(key); s != nil {
		s.Delete(old)
		s.ReplaceOrInsert(expiryOf(t.grants.At(id)), id)
	}
	if k := t.keys.At(key); k.details != 0 {
		t.holdersChanged(k)
	}
}

// holdersChanged finds the first holder to expire again, and moves the key in keys.contended
// accordingly. Otherwise the leader would wake for the wrong lease. The key must have details.
func (t *Table) holdersChanged(k *keyRecord) {
	d := t.keys.details.At(k.details)
	if d.sharers != nil {
		_, k.holder, _ = d.sharers.Min()
	}
	if d.queue.term == t.term {
		t.untrackQueue(k)
		t.trackQueue(k)
	}
}

// holderCount is how many hold key, which may be 0.
func (t *Table) holderCount(key keyID) int {
	if key == 0 || t.keys.At(key).holder == 0 {
		return 0
	}
	if s := t.sharersOf(key); s != nil {
		return s.Len()
	}
	return 1
}

// eachHolder calls f for the holders of key, by deadline and token, until it returns false.
func (t *Table) eachHolder(key keyID, f func(grantID) bool) {
	if s := t.sharersOf(key); s != nil {
		s.All(func(_ expiry, id grantID) bool { return f(id) })
	} else if t.holderCount(key) == 1 {
		f(t.keys.At(key).holder)
	}
}

func (t *Table) firstHolderExpired(key keyID) bool {
	return t.holderCount(key) > 0 && t.expired(t.keys.At(key).holder)
}

// allExpired reports whether a key has holders, and all are expired.
func (t *Table) allExpired(key keyID) bool {
	last := t.keys.At(key).holder
	if s := t.sharersOf(key); s != nil {
		_, last, _ = s.Max()
	}
	return last != 0 && t.expired(last)
}
