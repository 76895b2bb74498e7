package lock

import (
	"cmp"
	"slices"
)

// holderAtKey is a holder ID at one key. At most one waiter or live grant has each.
type holderAtKey struct {
	holder HolderID
	key    keyID
}

// Grants and waiters are indexed by their holder ID at each of their keys. A change of a large map costs as much as
// the rest of a hand-off, so the two indexes leave out what the key itself leads to: an exclusive grant, and the
// claims at which the lists of its lines begin.
//
// An expired grant keeps its ID, so several grants may have the same holderAtKey. The index then has
// only the newest. No other can be live, because each was expired before the next was made.

func (t *Table) indexHolder(id grantID, p *profile, keys []keyID) {
	if p.limit == exclusive {
		return
	}
	for _, key := range keys {
		t.grants.byHolder[holderAtKey{HolderID(p.id), key}] = id
	}
}

func (t *Table) unindexHolder(id grantID, p *profile, keys []keyID) {
	if p.limit == exclusive {
		return
	}
	for _, key := range keys {
		if at := (holderAtKey{HolderID(p.id), key}); t.grants.byHolder[at] == id {
			delete(t.grants.byHolder, at)
		}
	}
}

// liveGrantAt returns the grant that has a holder ID at a key and is neither expired nor done, or 0. The key may be 0.
func (t *Table) liveGrantAt(at holderAtKey) grantID {
	var id grantID
	switch t.holderCount(at.key) {
	case 0:
	case 1:
		only := t.keys.At(at.key).holder
		if p := t.profiles.At(t.grants.At(only).profile); p.hasHolder && HolderID(p.id) == at.holder {
			id = only
		}
	default:
		id = t.grants.byHolder[at]
	}
	if id == 0 || t.expired(id) {
		return 0
	}
	return id
}

// holderOfClaim returns the holder ID of a claim's waiter at the claim's key, if it has one. id may be 0.
func (t *Table) holderOfClaim(id claimID) (at holderAtKey, ok bool) {
	if id == 0 {
		return holderAtKey{}, false
	}
	c := t.waiters.claims.At(id)
	p := t.profiles.At(t.waiters.At(c.waiter).profile)
	return holderAtKey{HolderID(p.id), c.key}, p.hasHolder
}

// unindexClaim must be called before a claim leaves its line. If the list begins with it, the next
// one leaves the index in its place.
func (t *Table) unindexClaim(l *line, id claimID) {
	if l.inOrder.First == id {
		id = t.waiters.keyLinks(id).Next
	}
	if at, ok := t.holderOfClaim(id); ok {
		delete(t.waiters.byHolder, at)
	}
}

// waiterAt returns the waiter that has a holder ID at a key, or 0. The key may be 0.
func (t *Table) waiterAt(at holderAtKey) waiterID {
	d := t.detailsOf(at.key)
	if d == nil {
		return 0
	}
	for _, id := range [...]claimID{d.keeping.inOrder.First, d.yielding.inOrder.First} {
		if first, ok := t.holderOfClaim(id); ok && first == at {
			return t.waiters.ofClaim(id)
		}
	}
	return t.waiters.byHolder[at]
}

// findings is what has the holder ID of a command at the keys that it names.
type findings struct {
	grants  []grantID  // the live ones
	waiters []waiterID // attached or not, by arrival

	firstKey     keyID // the first at which there is any of them
	firstHeldKey keyID // the first at which there is one of the grants
}

func (f *findings) count() int { return len(f.grants) + len(f.waiters) }

func (t *Table) findByHolder(c *command) (f findings) {
	for _, key := range t.findKeys(c, new(keyBuffer)) {
		at := holderAtKey{c.holder(), key}
		if id := t.liveGrantAt(at); id != 0 {
			f.grants = appendIfNew(f.grants, id)
			f.firstKey = cmp.Or(f.firstKey, key)
			f.firstHeldKey = cmp.Or(f.firstHeldKey, key)
		} else if id := t.waiterAt(at); id != 0 {
			f.waiters = appendIfNew(f.waiters, id)
			f.firstKey = cmp.Or(f.firstKey, key)
		}
	}
	slices.SortFunc(f.waiters, func(a, b waiterID) int {
		return cmp.Compare(t.waiters.At(a).arrival(), t.waiters.At(b).arrival())
	})
	return f
}

func appendIfNew[I comparable](ids []I, id I) []I {
	if slices.Contains(ids, id) {
		return ids
	}
	return append(ids, id)
}
