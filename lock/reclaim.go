package lock

import "slices"

// A standalone server at its key cap makes space by ending the first expired grant that
// nobody waits for. In a mass expiry, any number of grants with a queue may come before
// that one. So that not every acquire has to pass them, they are set aside: taken out of
// grants.deadlines for as long as the queue exists. The leader still finds them through
// keys.contended, and no outcome depends on which are set aside.

// endFirstUnwanted ends the first expired grant that nobody waits for, if there is one.
func (t *Table) endFirstUnwanted() bool {
	for id := t.grants.deadlines.First(); id != 0 && t.expired(id); id = t.grants.deadlines.First() {
		g := t.grants.At(id)
		keys := t.grantKeys(g, new(keyBuffer))
		wanted := slices.IndexFunc(keys, func(key keyID) bool { return t.queueLen(key) > 0 })
		if wanted < 0 {
			t.endGrant(id, EndExpired)
			return true
		}
		t.grants.deadlines.Remove(id, &g.lease)
		t.grants.aside[id] = true
		t.detailsOf(keys[wanted]).hasAside = true
	}
	return false
}

// putBack returns a grant to the deadlines if it was set aside.
func (gs *grants) putBack(id grantID) {
	if gs.aside[id] {
		delete(gs.aside, id)
		gs.deadlines.Add(id, &gs.At(id).lease)
	}
}

// putBackHolders returns the holders of a key to the deadlines when its queue ends. The key
// leaves keys.contended then, so nothing else would ever expire them.
func (t *Table) putBackHolders(key keyID) {
	d := t.detailsOf(key)
	if !d.hasAside {
		return
	}
	d.hasAside = false
	t.eachHolder(key, func(id grantID) bool {
		t.grants.putBack(id)
		return t.expired(id)
	})
}

// putBackAll does the same for all keys, when a change of leader ends all queues.
func (gs *grants) putBackAll() {
	//tidy:unordered the deadlines sort them
	for id := range gs.aside {
		gs.putBack(id)
	}
}
