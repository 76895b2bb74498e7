package lock

import (
	"slices"

	"ticketing/lock/internal/container"
)

type (
	keyID   uint32
	crowdID uint32
)

// keyBuffer has space for the keys of one grant, waiter or command. It stays on the stack.
type keyBuffer [SetMax]keyID

// keyRecord exists while a key has a holder or a waiter.
type keyRecord struct {
	holder grantID // of several, the first to expire
	crowd  crowdID // 0 for a key with one holder and no waiter
}

// crowd is the rest of a key that has several holders, or waiters.
type crowd struct {
	key      keyID
	changed  bool     // see markChanged
	hasAside bool     // a holder was set aside because of its queue; see reclaim.go
	sharers  *sharers // all holders, from when a second one comes until the last one goes
	queue    queue
	claims   container.List[claimID] // of all waiters, detached ones too, by arrival
}

// keys is all keys.
type keys struct {
	*container.KeyMap[keyID, keyRecord]
	crowds    container.Slab[crowdID, crowd]
	contended container.DeadlineQueue[crowdID] // keys with a queue, by their first holder's deadline
	reserved  int                              // keys with a queue and no holder
	places    int                              // held
}

func (ks *keys) init() {
	ks.KeyMap = container.NewKeyMap[keyID, keyRecord]()
	ks.contended = container.NewDeadlineQueue(func(id crowdID) *container.Timer[crowdID] { return &ks.crowds.At(id).queue.expiry })
}

func (ks *keys) find(key []byte) keyID { return ks.Find(ks.Hash(key), key) }

// findKey returns key i of a command, or 0 if it is not in the table.
func (t *Table) findKey(c *command, i int) keyID {
	if i == 0 {
		return t.keys.Find(c.hash, c.keys.first)
	}
	return t.keys.find(c.keys.at(i))
}

func (t *Table) findKeys(c *command, buffer *keyBuffer) []keyID {
	for i := range c.keys.count {
		buffer[i] = t.findKey(c, i)
	}
	return buffer[:c.keys.count]
}

// addMissingKeys completes what findKeys has found.
func (t *Table) addMissingKeys(c *command, found []keyID) []keyID {
	for i, id := range found {
		if id == 0 && i == 0 {
			found[i] = t.keys.Add(c.hash, c.keys.first)
		} else if id == 0 {
			key := c.keys.at(i)
			found[i] = t.keys.Add(t.keys.Hash(key), key)
		}
	}
	return found
}

func (t *Table) namesExactly(c *command, keys []keyID) bool {
	return slices.Equal(t.findKeys(c, new(keyBuffer)), keys)
}

// crowdOf returns the crowd of a key, or nil. key may be 0.
func (t *Table) crowdOf(key keyID) *crowd {
	if key != 0 {
		if id := t.keys.At(key).crowd; id != 0 {
			return t.keys.crowds.At(id)
		}
	}
	return nil
}

func (t *Table) ensureCrowd(key keyID) *crowd {
	c := t.crowdOf(key)
	if c == nil {
		t.keys.At(key).crowd, c = t.keys.crowds.Add()
		c.key = key
	}
	return c
}

// dropIfUnused frees the crowd of a key if it is empty, and then the key if it is free.
func (t *Table) dropIfUnused(key keyID) {
	k := t.keys.At(key)
	if c := t.keys.crowds.At(k.crowd); c.changed || c.sharers != nil || c.claims.First != 0 {
		return
	}
	t.keys.crowds.Remove(k.crowd)
	if k.crowd = 0; k.holder == 0 {
		t.keys.Remove(key)
	}
}

func (t *Table) addHolder(key keyID, id grantID) {
	t.keys.places++
	k := t.keys.At(key)
	if k.holder == 0 {
		k.holder = id
	} else {
		c := t.ensureCrowd(key)
		if c.sharers == nil {
			c.sharers = newSharers()
			t.addSharer(c.sharers, k.holder)
		}
		t.addSharer(c.sharers, id)
	}
	if k.crowd != 0 {
		t.holdersChanged(k)
	}
}

// vacate takes a holder out of a key.
func (t *Table) vacate(key keyID, id grantID) {
	t.keys.places--
	k := t.keys.At(key)
	if k.crowd == 0 {
		t.keys.Remove(key)
		return
	}
	if c := t.keys.crowds.At(k.crowd); c.sharers != nil && c.sharers.Len() > 1 {
		t.removeSharer(c.sharers, id)
	} else {
		k.holder, c.sharers = 0, nil
	}
	t.holdersChanged(k)
	t.markChanged(key)
}

func (t *Table) holderRenewed(key keyID, id grantID, old expiry) {
	if s := t.sharersOf(key); s != nil {
		s.Delete(old)
		s.ReplaceOrInsert(expiryOf(t.grants.At(id)), id)
	}
	if k := t.keys.At(key); k.crowd != 0 {
		t.holdersChanged(k)
	}
}

// holdersChanged updates what depends on the first holder of a key with a crowd.
func (t *Table) holdersChanged(k *keyRecord) {
	c := t.keys.crowds.At(k.crowd)
	if c.sharers != nil {
		_, k.holder, _ = c.sharers.Min()
	}
	if c.queue.term == t.term {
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
