package node

import (
	"ticketing/consensus"
	"ticketing/lock"
)

// Routine renewals share entries
//
// An entry costs every member a sync and a page of its disk, however little it holds. An idle fleet sends
// its renewals one by one, and nobody is in a hurry for the answers. So entries that have nothing but routine
// renewals are Config.RenewalGap apart. Any other reason for an entry takes the waiting renewals along.
//
// This only delays commands and keeps their order, as a slow network might. A client counts its lease from
// when it sent the renewal, so it relies on no more time than it has.

// renewals is what the leader needs to decide whether the unproposed commands can wait.
type renewals struct {
	// routineUntil is the offset in pending's stream up to which the unproposed commands are routine renewals.
	routineUntil uint64
	// nextEntry is when they stop waiting. On a quiet server that is in the past.
	nextEntry consensus.MonotonicTime

	// hurried says until when the renewals of a connection do not wait, because it has just had one answered.
	// Its caller may be renewing many locks one after the other, and would pay the gap for each. Of the two
	// generations, the older is dropped at dropAt, when all its times have passed.
	hurried [2]map[lock.Conn]consensus.MonotonicTime
	dropAt  consensus.MonotonicTime
}

// noteRenewed records that a renewal of conn has been answered.
func (n *Node) noteRenewed(conn lock.Conn) {
	r, until := &n.renewals, n.now+n.cfg.RenewalGap
	if n.cfg.RenewalGap == 0 {
		return
	}
	if n.now >= r.dropAt {
		r.hurried[0], r.hurried[1], r.dropAt = map[lock.Conn]consensus.MonotonicTime{}, r.hurried[0], until
	}
	r.hurried[0][conn] = until
}

// isRoutine reports whether a good part of the lease has passed and seconds are left, as with a renewal in the
// background. A caller is waiting for one that follows its grant at once, or that asks for a much longer lease.
func (n *Node) isRoutine(r lock.Renewal) bool {
	part, hurried := r.Lease/routineLeaseParts, &n.renewals.hurried
	return r.Left >= routineLeftMin && r.Left <= r.Lease-part && r.Held >= part &&
		n.now >= max(hurried[0][r.Conn], hurried[1][r.Conn])
}

// findRoutineRenewals advances routineUntil. It stops at the first other command, so a busy server looks at
// only one for each entry.
func (n *Node) findRoutineRenewals() {
	r, p := &n.renewals, &n.pending
	r.routineUntil = max(r.routineUntil, p.taken)
	if n.cfg.RenewalGap == 0 || n.entryIsFull() {
		return
	}
	for r.routineUntil < p.added {
		renewal, size := n.table.PeekRenewal(p.filling[r.routineUntil-p.taken:], n.logTime())
		if size == 0 || !n.isRoutine(renewal) {
			return
		}
		r.routineUntil += uint64(size)
	}
}

// commandsDue returns when the unproposed commands need an entry, or false if there are none.
func (n *Node) commandsDue() (at consensus.MonotonicTime, ok bool) {
	at = n.now
	if n.renewals.routineUntil == n.pending.added && n.queues.empty() && !n.drain.begun() {
		at = max(at, n.renewals.nextEntry)
	}
	return at, n.pending.unproposedBytes() > 0
}

// beginRenewalGap is called just before an entry is proposed. One without routine renewals begins no gap, so
// that the only holder of a server never waits.
func (n *Node) beginRenewalGap() {
	if n.renewals.routineUntil > n.pending.taken {
		n.renewals.nextEntry = n.now + n.cfg.RenewalGap
	}
}
