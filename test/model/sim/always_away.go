package sim

import (
	"slices"

	"ticketing/node/edge"
	"ticketing/test/model/history"
)

const (
	// awayTime is how long a position is promised to outlast its connection.
	awayTime = 3 * second
	// disconnectTime is the longest that a calm cluster may take to decide a disconnect, with the drift of its clocks.
	disconnectTime = 1500 * millisecond
)

// alwaysAway checks that the waiters of a connection that has ended do not stay for too long, since they keep their
// reserved keys and their quota. Two other checks have the rest of what such a waiter is promised: alwaysQueueOrder that it
// keeps its position until then, and alwaysUndeliveredReleased that it keeps no grant.
type alwaysAway struct{}

// left is called when a server notices the end of s.
func (alwaysAway) left(s *session) {
	h := s.host
	if !h.leads() {
		return
	}
	limit := disconnectTime
	if s.mayBeAway() {
		s.awayUntil = Time(h.node.LogTime()) + awayTime
		limit += awayTime
	}
	if int64(h.sim.now) < h.sim.checks.calmFrom() {
		return
	}
	id, checks := uint64(s.conn.ID()), &h.sim.checks
	term := h.term
	h.sim.after(limit, func() {
		if h.term != term || checks.replay.entry.Origin != term { // another term has other connections
			return
		}
		for _, x := range checks.order.waiters {
			if x.keptUntil == 0 && x.Conn == id {
				checkAway.failf("%v still waits at %v, %.1f s after its connection has ended", x.request(h.sim), h, limit.Seconds())
			}
		}
	})
}

// mayBeAway reports whether the waiters of s are promised awayTime when it ends.
func (s *session) mayBeAway() bool {
	hasNumbered := slices.ContainsFunc(s.sent, func(o *op) bool { return o.Kind == history.Acquire && o.Request != 0 })
	state := s.conn.State()
	return hasNumbered && (state == edge.Open || state == edge.Dismissed) && !s.edge.ReleasesOnDisconnect()
}
