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

// holderIndex finds grants, or waiters, by their holder ID and any of their keys.
//
// An expired grant keeps its ID, so several grants may have the same holderAtKey. The index then has
// only the newest. No other can be live, because each was expired before the next was made.
type holderIndex[I grantID | waiterID] map[holderAtKey]I

func (x holderIndex[I]) add(holder HolderID, keys []keyID, id I) {
	for _, key := range keys {
		x[holderAtKey{holder, key}] = id
	}
}

func (x holderIndex[I]) remove(holder HolderID, keys []keyID, id I) {
	for _, key := range keys {
		if at := (holderAtKey{holder, key}); x[at] == id {
			delete(x, at)
		}
	}
}

// liveGrantAt returns the grant that has a holder ID at a key and is neither expired nor done, or 0.
func (t *Table) liveGrantAt(at holderAtKey) grantID {
	if id := t.grants.byHolder[at]; id != 0 && !t.expired(id) {
		return id
	}
	return 0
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
		} else if id := t.waiters.byHolder[at]; id != 0 {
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
