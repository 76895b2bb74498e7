package lock

import (
	"cmp"

	"ticketing/lock/internal/container"
)

// queue is the attached waiters of one key, by arrival. A new waiter joins at the end, which a
// list does cheaply. A resumed one may belong anywhere, and goes into a tree so that nobody has
// to walk the list. The front of the queue is the earlier of their two fronts.
type queue struct {
	// term equals Table.term exactly if the queue has a waiter. Otherwise the other fields may
	// be left over from an earlier leader, and must not be read.
	term    uint64
	len     int                               // of inOrder and resumed together
	inOrder container.List[claimID]           // those that joined at the end
	resumed *container.Tree[uint64, waiterID] // those that joined elsewhere, by arrival; may be nil
	expiry  container.Timer[keyDetailsID]     // a copy of the first holder's lease; zero if nobody holds the key
}

// queueOf returns the queue of key, or nil if it is empty. key may be 0.
func (t *Table) queueOf(key keyID) *queue {
	if d := t.detailsOf(key); d != nil && d.queue.term == t.term {
		return &d.queue
	}
	return nil
}

func (t *Table) queueLen(key keyID) int {
	if q := t.queueOf(key); q != nil {
		return q.len
	}
	return 0
}

// front returns the first waiter in the queue of key, or 0.
func (t *Table) front(key keyID) (first waiterID) {
	q := t.queueOf(key)
	if q == nil {
		return 0
	}
	if q.inOrder.First != 0 {
		first = t.waiters.claims.At(q.inOrder.First).waiter
	}
	if q.resumed != nil {
		if arrival, id, ok := q.resumed.Min(); ok && (first == 0 || arrival < t.waiters.At(first).arrival()) {
			return id
		}
	}
	return first
}

func (t *Table) joinQueue(id claimID) {
	c := t.waiters.claims.At(id)
	q := &t.detailsOf(c.key).queue
	if q.term != t.term {
		*q = queue{term: t.term}
		t.trackQueue(t.keys.At(c.key))
		if t.inWaitingPeriod() {
			t.pause(c.key)
		}
	}
	q.len++
	t.waiters.queued++
	if q.inOrder.Last == 0 || t.waiters.arrivalOf(q.inOrder.Last) < t.waiters.arrivalOf(id) {
		q.inOrder.Push(id, t.waiters.queueLinks)
		return
	}
	c.inQueue = container.Links[claimID]{} // they may be left over from an earlier term
	if q.resumed == nil {
		q.resumed = container.NewTree[uint64, waiterID](cmp.Compare[uint64])
	}
	q.resumed.ReplaceOrInsert(t.waiters.arrivalOf(id), c.waiter)
}

func (t *Table) leaveQueue(id claimID) {
	key := t.waiters.claims.At(id).key
	q := t.queueOf(key)
	mayUnstall := t.anyStalled() && t.front(key) == t.waiters.claims.At(id).waiter
	if q.resumed != nil && q.resumed.Has(t.waiters.arrivalOf(id)) {
		q.resumed.Delete(t.waiters.arrivalOf(id))
	} else {
		q.inOrder.Remove(id, t.waiters.queueLinks)
	}
	t.waiters.queued--
	q.len--
	if q.len == 0 {
		t.putBackHolders(key)
		t.untrackQueue(t.keys.At(key))
		*q = queue{}
		if t.inWaitingPeriod() {
			t.unpause(key) // or the paused keys would pile up for as long as it lasts
		}
	}
	if mayUnstall {
		t.unstallFront(key)
	}
	t.markChanged(key)
}

// trackQueue enters a key that has a queue into keys.contended if it is held, and counts it
// as reserved if not. untrackQueue undoes that.
func (t *Table) trackQueue(k *keyRecord) {
	timer := &t.keys.details.At(k.details).queue.expiry
	if k.holder == 0 {
		timer.At, timer.Seq = 0, 0
		t.keys.reserved++
		return
	}
	lease := &t.grants.At(k.holder).lease
	timer.At, timer.Seq = lease.At, lease.Seq
	t.keys.contended.Add(k.details, timer)
}

func (t *Table) untrackQueue(k *keyRecord) {
	if timer := &t.keys.details.At(k.details).queue.expiry; timer.Seq == 0 {
		t.keys.reserved--
	} else {
		t.keys.contended.Remove(k.details, timer)
	}
}
