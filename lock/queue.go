package lock

import "ticketing/lock/internal/container"

// queue is the attached waiters of one key, by rank.
type queue struct {
	// term equals Table.term exactly if the queue has a waiter. Otherwise the other fields may
	// be left over from an earlier leader, and must not be read.
	term uint64
	len  int
	line
	expiry container.Timer[keyDetailsID] // a copy of the first holder's lease; zero if nobody holds the key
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
func (t *Table) front(key keyID) waiterID { return t.waiters.ofClaim(t.frontClaim(key)) }

func (t *Table) frontClaim(key keyID) claimID {
	if q := t.queueOf(key); q != nil {
		return t.waiters.firstIn(&q.line)
	}
	return 0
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
	t.waiters.join(&q.line, id, t.waiters.queueLinks)
}

func (t *Table) leaveQueue(id claimID) {
	key := t.waiters.claims.At(id).key
	q := t.queueOf(key)
	mayUnstall := t.anyStalled() && t.frontClaim(key) == id
	t.waiters.leave(&q.line, id, t.waiters.queueLinks)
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
