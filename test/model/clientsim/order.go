package clientsim

import (
	"cmp"
	"time"
)

// orderMargin is how much later a call must have reached the leader to count as later.
const orderMargin = second

// position is the history of a call's place in the queues.
type position struct {
	arrivedAt time.Duration // when the call first showed up in the table; 0 until then
	inherited time.Duration // the same for a killed process of its job, whose position it may have taken over
	// lost is set if the call has since left the table, although it still wanted its keys.
	lost       bool
	excuse     Excuse        // for that
	rejoinedAt time.Duration // when it came back after the latest loss; 0 until then
}

// stillWants reports whether the wait of c lasts. A server ends it a little later than the client.
func (j *judge) stillWants(c *call) bool { return j.w.now() < c.beganAt+c.wait }

// followPosition notes what the latest entries have done to the open call c.
func (j *judge) followPosition(c *call, before *table) {
	p, now := &c.position, j.w.now()
	wasWaiter, wasGranted := before.waiterOf(c), before.grantOf(c)
	isWaiter, isGranted := j.table.waiterOf(c), j.table.grantOf(c)
	switch {
	case !j.stillWants(c), isGranted != nil:
	case wasGranted != nil:
		j.w.noteTable(c, "the grant of %v ends before its call has returned", c)
		p.lose(j.excuseForLostGrant(c, wasGranted))
	case wasWaiter != nil && (isWaiter == nil || isWaiter.since != wasWaiter.since):
		j.w.noteTable(c, "%v loses its position", c)
		p.lose(j.excuseForLeaving(c, wasWaiter))
	}
	if isWaiter != nil || isGranted != nil {
		p.arrivedAt = cmp.Or(p.arrivedAt, now)
		p.rejoinedAt = cmp.Or(p.rejoinedAt, now)
	}
}

// lose keeps the verdict on an earlier loss if that had no excuse.
func (p *position) lose(excuse Excuse) {
	if !p.lost || p.excuse != noExcuse {
		p.excuse = excuse
	}
	p.lost, p.rejoinedAt = true, 0
}

// judgeOrder looks for waiters that a new grant to winner has passed.
func (j *judge) judgeOrder(winner *call, before *table) {
	arrivedAt := cmp.Or(winner.position.inherited, winner.position.arrivedAt, j.w.now())
	for _, c := range j.open {
		p := &c.position
		if p.arrivedAt == 0 || p.arrivedAt+orderMargin > arrivedAt || !c.sharesKeyWith(winner) || !j.stillWants(c) {
			continue
		}
		excuse := noExcuse
		switch q := cmp.Or(before.waiterOf(c), j.table.waiterOf(c)); { // the same entry may have brought its retry
		case p.lost && (p.rejoinedAt == 0 || p.rejoinedAt+orderMargin > arrivedAt):
			excuse = p.excuse
		case q != nil && q.isDetached && j.mayBeReturning(c):
			excuse = turnBeforeReturn
		}
		j.find(inOrder, excuse, c, "%v, which reached the leader at %.2f, passes %v, which did at %.2f", winner, arrivedAt.Seconds(), c, p.arrivedAt.Seconds())
	}
}

// mayBeReturning reports whether the waiter c cannot be blamed yet for being on a dead connection.
func (j *judge) mayBeReturning(c *call) bool {
	return j.w.now() < j.waitersDue(c.user.client)
}

func (j *judge) excuseForLostGrant(c *call, g *grant) Excuse {
	switch {
	case !j.mayBeReturning(c):
		return noExcuse
	case g.try.connection.endedAt != 0 && j.w.now() < g.at+c.lease: // the leader has taken back what it could not deliver
		return turnBeforeReturn
	}
	return unheardGrant
}

func (j *judge) excuseForLeaving(c *call, q *queued) Excuse {
	switch {
	case q.isDetached && q.arrivedAt < j.electedAt:
		if j.mayBeReturning(c) {
			return lateReturn
		}
	case q.connection.endedAt != 0 && j.excuseByWays(c.user.client, limits.KeepAlive+j.w.plan.waiterBound()) != noExcuse:
		return brokenConnection
	}
	return noExcuse
}
