package node

import (
	"ticketing/consensus"
	"ticketing/lock"
)

// renewals is what the leader needs to decide whether a renewal can be deferred. See deferral.go.
type renewals struct {
	// nextEntry is when routine renewals stop waiting. On a quiet server that is in the past.
	nextEntry consensus.MonotonicTime

	// hurried says until when the renewals of a connection do not wait, because it has just had one answered.
	// Its caller may be renewing many locks one after the other, and would pay the gap for each. Of the two
	// generations, the older is dropped at dropAt, when all its times have passed.
	//
	// Renewals that follow each other on one connection within the gap, such as the HTTP gateway's, therefore share no
	// entries.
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
