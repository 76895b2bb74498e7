package lock

import (
	"cmp"

	"ticketing/lock/internal/container"
)

// roster is a list of waiters by arrival. It remembers how far it was searched for a
// detached one, so that no attached one is passed twice in a term.
type roster struct {
	container.List[waiterID]
	term   uint64                            // in which from and behind are valid
	from   waiterID                          // where the search goes on; 0: it is at the end
	behind *container.Tree[uint64, waiterID] // detached after the search had passed them, by arrival; may be nil
}

type waiterLinks = func(waiterID) *container.Links[waiterID]

func (r *roster) remove(id waiterID, links waiterLinks) {
	if r.from == id {
		r.from = links(id).Next
	}
	r.Remove(id, links)
}

// changeRosters calls f for the rosters that a waiter is in.
func (t *Table) changeRosters(w *waiter, f func(*roster)) {
	f(&t.waiters.all)
	if t.profiles.At(w.profile).origin == fromAcquire {
		owner, r := t.waiters.rosterOf(w)
		f(&r)
		t.waiters.setRoster(owner, r)
	}
}

// noteDetached tells the rosters that one waiter was detached within a term.
func (t *Table) noteDetached(id waiterID) {
	w := t.waiters.At(id)
	t.changeRosters(w, func(r *roster) {
		if r.term != t.term || r.from != 0 && t.waiters.At(r.from).arrival() <= w.arrival() {
			return // the search will come to it
		}
		if r.behind == nil {
			r.behind = container.NewTree[uint64, waiterID](cmp.Compare[uint64])
		}
		r.behind.ReplaceOrInsert(w.arrival(), id)
	})
}

// forgetDetached undoes noteDetached.
func (t *Table) forgetDetached(w *waiter) {
	t.changeRosters(w, func(r *roster) {
		if r.behind != nil {
			r.behind.Delete(w.arrival())
		}
	})
}

func (t *Table) firstDetached(r *roster, links waiterLinks) waiterID {
	if r.term != t.term {
		r.term, r.from, r.behind = t.term, r.First, nil
	}
	if r.behind != nil {
		if _, id, ok := r.behind.Min(); ok {
			return id
		}
	}
	for r.from != 0 && t.attached(t.waiters.At(r.from)) {
		r.from = links(r.from).Next
	}
	return r.from
}

func (t *Table) firstDetachedOf(owner ownerAtKey) waiterID {
	r := t.waiters.byOwner[owner]
	id := t.firstDetached(&r, t.waiters.originLinks)
	t.waiters.setRoster(owner, r)
	return id
}
