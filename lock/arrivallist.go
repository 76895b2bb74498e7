package lock

import (
	"cmp"

	"ticketing/lock/internal/container"
)

// arrivalList is a list of waiters in order of arrival, in which the first detached one can be
// found quickly. The search goes on where it last stopped. If it began at the front each time,
// n clients that come back after a change of leader would cost n² steps.
type arrivalList struct {
	container.List[waiterID]
	// term is the one in which cursor and passed are valid. A new term detaches all waiters,
	// so the search then begins at the front again.
	term uint64
	// cursor is where the search goes on, or 0 if it has reached the end. Each waiter before
	// it is attached or is in passed.
	cursor waiterID
	// passed has the waiters that were detached after the search had passed them, by arrival.
	// It may be nil.
	passed *container.Tree[uint64, waiterID]
}

type waiterLinks = func(waiterID) *container.Links[waiterID]

func (l *arrivalList) remove(id waiterID, links waiterLinks) {
	if l.cursor == id {
		l.cursor = links(id).Next
	}
	l.Remove(id, links)
}

// changeArrivalLists calls f for each arrivalList that a waiter is in: that of all waiters,
// and for an A that of its owner and key.
func (t *Table) changeArrivalLists(w *waiter, f func(*arrivalList)) {
	f(&t.waiters.all)
	if t.profiles.At(w.profile).origin == fromAcquire {
		owner, l := t.waiters.ownerList(w)
		f(&l)
		t.waiters.setOwnerList(owner, l)
	}
}

// noteDetached must be called when one waiter is detached within a term. A search that has
// already passed it would otherwise never find it.
func (t *Table) noteDetached(id waiterID) {
	w := t.waiters.At(id)
	t.changeArrivalLists(w, func(l *arrivalList) {
		if l.term != t.term || l.cursor != 0 && t.waiters.At(l.cursor).arrival() <= w.arrival() {
			return // the search will come to it
		}
		if l.passed == nil {
			l.passed = container.NewTree[uint64, waiterID](cmp.Compare[uint64])
		}
		l.passed.ReplaceOrInsert(w.arrival(), id)
	})
}

// forgetDetached undoes noteDetached, for a waiter that is resumed or removed.
func (t *Table) forgetDetached(w *waiter) {
	t.changeArrivalLists(w, func(l *arrivalList) {
		if l.passed != nil {
			l.passed.Delete(w.arrival())
		}
	})
}

// firstDetached returns the detached waiter of l that arrived first, or 0.
func (t *Table) firstDetached(l *arrivalList, links waiterLinks) waiterID {
	if l.term != t.term {
		l.term, l.cursor, l.passed = t.term, l.First, nil
	}
	if l.passed != nil {
		if _, id, ok := l.passed.Min(); ok {
			return id
		}
	}
	for l.cursor != 0 && t.attached(t.waiters.At(l.cursor)) {
		l.cursor = links(l.cursor).Next
	}
	return l.cursor
}

func (t *Table) firstDetachedOf(owner ownerAtKey) waiterID {
	l := t.waiters.byOwner[owner]
	id := t.firstDetached(&l, t.waiters.originLinks)
	t.waiters.setOwnerList(owner, l)
	return id
}
