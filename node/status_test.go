package node

import (
	"testing"

	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/node/exchange"
)

func TestEachAnswerIsCountedOnce(t *testing.T) {
	for result, want := range map[lock.Result]Counts{
		lock.Granted: {Grants: 1}, lock.TimedOut: {TimeOuts: 1}, lock.Busy: {Busy: 1}, lock.Released: {Releases: 1},
		lock.Kept: {Keeps: 1}, lock.NotHeld: {NotHeld: 1}, lock.Mismatch: {NotHeld: 1},
	} {
		r := newReplica(t)
		want.Entries, want.Terms, want.LeaderChanges = 1, 1, 1
		r.node.answer(&lock.Outcome{Result: result, Conn: r.open(edge.V2{}).ID()})
		if got := r.node.Status().Counts; got != want {
			t.Errorf("result %d: got %+v, want %+v", result, got, want)
		}
	}
}

func TestWhatTheEdgesCountIsAddedUp(t *testing.T) {
	n := newReplica(t).node
	for _, i := range []int{0, n.AddEdge()} {
		n.Submit(i, &exchange.Submission{Counts: exchange.Counts{Conns: 1, Busy: 2, Redirects: 3, GivenBack: 4}})
	}
	if s := n.Status(); s.Conns != 2 || s.Counts.Busy != 4 || s.Counts.Redirects != 6 || s.Counts.GivenBack != 8 {
		t.Errorf("%d connections, %+v", s.Conns, s.Counts)
	}
}

func TestEveryMemberCountsEntriesAndLeaders(t *testing.T) {
	s := newSuccession(t)
	s.handOver(s.old, s.next)
	s.wait(testHeartbeat)
	for _, r := range s.replicas {
		status, terms := r.node.Status(), uint64(0)
		if r == s.old || r == s.next {
			terms = 1
		}
		if c := status.Counts; c.Terms != terms || c.LeaderChanges != 2 || c.Entries != uint64(status.Consensus.Applied) {
			t.Errorf("node %d has applied %d entries and counts %+v", r.id(), status.Consensus.Applied, c)
		}
		if status.Leader != s.next.address() || r.out.Leader != s.next.id() {
			t.Errorf("node %d names %q and node %d as the leader", r.id(), status.Leader, r.out.Leader)
		}
	}
}

func TestOnlyALeaseThatRanOutCountsAsExpired(t *testing.T) {
	r := newReplica(t)
	c := r.open(edge.V2{})
	r.acquire(c, "expires", 0, 1, 1)
	r.acquire(c, "done", 0, 60, 2)
	r.settle()
	r.node.pending.add(lock.AppendReleaseLater(nil, c.ID(), 1002, 1000, []byte("done")))
	r.settle()
	r.pass(2 * sweepInterval)
	if s := r.node.Status(); s.Keys != 0 || s.Counts.Expires != 1 {
		t.Errorf("%d keys are left, and %d have expired", s.Keys, s.Counts.Expires)
	}
}

func TestLocksListsTheHolders(t *testing.T) {
	r := newReplica(t)
	r.acquire(r.open(edge.V2{}), "k", 0, 60, 1)
	r.settle()
	var keys string
	r.node.Locks(func(h *lock.LockInfo) bool { keys += h.Key; return true })
	if keys != "k" {
		t.Errorf("got %q", keys)
	}
}
