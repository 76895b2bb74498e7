package node

import (
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/node/exchange"
	"ticketing/proto"
)

const awayTime = consensus.MonotonicTime(edge.AwayTime)

// awayScene has a holder of "k", whose token is 1001, and two waiters for it.
type awayScene struct {
	*replica
	holder, first, second *edge.Conn
}

func newAwayScene(t *testing.T, codecOfFirst edge.Codec, change ...func(*Config)) *awayScene {
	r := newReplica(t, change...)
	r.pass(consensus.MonotonicTime(lock.GracePeriod) + second) // until then, the table itself would keep the positions
	s := &awayScene{r, r.open(extended), r.open(codecOfFirst), r.open(extended)}
	s.wait(s.holder, 1, 0)
	if codecOfFirst == (edge.V2{}) {
		s.acquire(s.first, "k", 600, 60, 2)
	} else {
		s.wait(s.first, 2, 0)
	}
	s.wait(s.second, 3, 0)
	s.settle()
	s.expect(s.holder, "A 1001 1 k")
	return s
}

func (r *replica) wait(c *edge.Conn, request uint64, try uint16) {
	r.sendQ(c, "k", proto.Request{WaitMillis: proto.WaitForever, Owner: request, Limit: 1, Try: try})
}

// passAway is pass for a frontend that sees to the connections that are away.
func (r *replica) passAway(d consensus.MonotonicTime) (next consensus.MonotonicTime) {
	r.pass(d)
	next = r.edge.CloseAway(r.now)
	r.settle()
	return next
}

func (s *awayScene) releaseKey() {
	s.release(s.holder, "k", 1001)
	s.settle()
}

func TestAWaiterKeepsItsPositionIfItReturnsInTime(t *testing.T) {
	for _, after := range []consensus.MonotonicTime{0, awayTime - 1, awayTime} {
		s := newAwayScene(t, extended)
		leftAt := s.now
		s.edge.Leave(s.first, leftAt)
		next := s.passAway(after)
		isInTime := after < awayTime
		if isInTime && next != leftAt+awayTime || !isInTime && next != 0 {
			t.Errorf("after %d ns, the edge asks to be called at %d", after, next)
		}
		again := s.open(extended)
		s.wait(again, 2, 1)
		s.passAway(awayTime) // the late disconnect must not take the retry along
		if s.releaseKey(); isInTime {
			s.expect(again, "A 1002 2 k")
		} else {
			s.expect(s.second, "A 1002 3 k")
		}
		s.expect(s.first, "")
	}
}

func TestAWaiterThatIsAwayAtItsTurnIsPassedAtOnce(t *testing.T) {
	s := newAwayScene(t, extended)
	s.edge.Leave(s.first, s.now)
	s.releaseKey()
	s.expect(s.second, "A 1003 3 k")
	s.expect(s.first, "")
}

func TestAGrantThatWasNotSentIsReleasedWhenItsConnectionLeaves(t *testing.T) {
	s := newAwayScene(t, extended)
	s.unread = s.first
	s.wait(s.first, 4, 0) // it still has a waiter when it leaves
	s.releaseKey()
	s.edge.Leave(s.first, s.now)
	s.settle()
	s.expect(s.second, "A 1003 3 k")
}

// The retry replaces the grant before the edge's release of it is decided.
func TestPassingAWaiterDoesNotEndTheGrantOfItsRetry(t *testing.T) {
	s := newAwayScene(t, extended)
	s.edge.Leave(s.first, s.now)
	again := s.open(extended)
	s.release(s.holder, "k", 1001)
	s.wait(again, 2, 1)
	s.passAway(awayTime)
	s.expect(again, "A 1003 2 k")
	s.expect(s.second, "")
}

func TestSomeConnectionsAreNeverAway(t *testing.T) {
	for name, trial := range map[string]struct {
		codec  edge.Codec
		change func(*Config)
		before func(*awayScene)
	}{
		"one with only the matrix's frames": {codec: edge.V2{}},
		"a gateway":                         {codec: edge.Gateway{V2: edge.V2{Extended: true}}},
		"under release-on-disconnect":       {codec: extended, change: func(c *Config) { c.Settings.ReleaseOnDisconnect = true }},
		"one with a malformed frame":        {codec: extended, before: func(s *awayScene) { s.edge.Receive(s.first, []byte("?\n")) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := newAwayScene(t, trial.codec, func(c *Config) {
				if trial.change != nil {
					trial.change(c)
				}
			})
			if trial.before != nil {
				trial.before(s)
			}
			s.edge.Leave(s.first, s.now)
			if next := s.passAway(0); next != 0 || s.node.Table().Waiters() != 1 {
				t.Errorf("%d waiters are left, and the edge asks to be called at %d", s.node.Table().Waiters(), next)
			}
		})
	}
}

func TestAConnectionThatIsAwayIsNotCounted(t *testing.T) {
	s := newAwayScene(t, extended)
	s.edge.Leave(s.first, s.now)
	for _, d := range []consensus.MonotonicTime{0, awayTime} {
		s.passAway(d)
		visited := 0
		s.edge.VisitSlots(0, 3, func(*edge.Conn) { visited++ })
		if counted := s.node.Status().Conns; counted != 2 || visited != 2 {
			t.Errorf("after %d ns, %d connections are counted and %d visited", d, counted, visited)
		}
	}
}

func TestTheOldestThatIsAwayMakesRoomWhenSlotsRunShort(t *testing.T) {
	s := newAwayScene(t, extended)
	s.edge.Leave(s.first, s.now)
	s.edge.Leave(s.second, s.now)
	for range exchange.SlotsMax - 2 {
		s.edge.Open(extended, edge.Client{})
	}
	s.settle()
	var left []uint64
	s.node.Table().Queue("k", func(w *lock.WaiterInfo) bool {
		left = append(left, w.Owner)
		return true
	})
	if len(left) != 1 || left[0] != lock.HashRequest(3) {
		t.Errorf("the waiters are %v", left)
	}
}

func TestAStoppingLeaderReleasesWhatItGrantsToAWaiterThatIsAway(t *testing.T) {
	s := newAwayScene(t, extended)
	s.edge.Leave(s.first, s.now)
	s.edge.Close(s.second)
	s.release(s.holder, "k", 1001)
	s.submit()
	s.node.Drain()
	s.settle()
	if held := s.node.Table().Keys(); !s.out.Idle || held != 0 || s.edge.CloseAway(s.now) != 0 {
		t.Errorf("idle: %v, and %d keys are held", s.out.Idle, held)
	}
}

func TestAWaiterThatIsAwayKeepsItsPositionThroughAHandover(t *testing.T) {
	tr := newTrio(t)
	old := tr.leader(nil)
	tr.follower(old)
	graceEnds := old.now + consensus.MonotonicTime(lock.GracePeriod) + second
	tr.pass(func() bool { return old.now > graceEnds })
	holder, first, other := old.open(extended), old.open(extended), old.open(extended)
	for i, c := range []*edge.Conn{holder, first, other} {
		old.wait(c, uint64(i+1), 0)
	}
	tr.pass(func() bool { return old.node.Table().Waiters() == 2 })
	old.edge.Leave(first, old.now)
	old.node.Drain()
	tr.pass(func() bool { return old.out.Idle })

	next := tr.leader(old)
	holder, first, other = next.open(extended), next.open(extended), next.open(extended)
	next.wait(other, 3, 1)
	next.wait(first, 2, 1)
	next.release(holder, "k", 1001)
	tr.pass(func() bool { return len(next.got[holder]) > 0 })
	next.expect(first, "A 1002 2 k")
}
