package node

import (
	"fmt"
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/node/waitingperiod"
	"ticketing/proto"
)

func holdBackAMinute(c *Config) {
	onRules7(c)
	c.Wait.Policy = &waitingperiod.Policy{GrantAfter: lock.Time(minute), Doubt: lock.WaitNewLog} // the reason of the model
	c.Wait.ClockSeed = func(lock.Time) uint64 { return 0 }
}

// The table's waiting period is the model: each story must give the same answers and the same status in both.
func TestAHoldBackLooksLikeAWaitingPeriod(t *testing.T) {
	for name, story := range map[string]func(r *replica, c, other *edge.Conn){
		"tries and inspects": func(r *replica, c, _ *edge.Conn) {
			r.ask(c, 1, 0, 1, "a b")
			r.acquire(c, "a", 0, 9, 2)
			r.sendS(c, job{number: 3, holderID: "x", keys: "a b", take: 1})
			r.inspect(c, 4, "a")
		},
		"waits that end first": func(r *replica, c, _ *edge.Conn) {
			r.ask(c, 1, 25_000, 1, "a b")
			r.acquire(c, "a", 5, 9, 2)
			r.sendQ(c, "a", proto.Request{Owner: 3, WaitMillis: 15_000, Limit: 1})
		},
		"waits that outlast it keep their order and their ends": func(r *replica, c, other *edge.Conn) {
			r.acquire(other, "a", 99, 600, 1)
			r.ask(c, 2, 65_000, 1, "a")
			r.acquire(c, "a", 75, 9, 3)
			r.sendS(c, job{number: 4, holderID: "x", keys: "b", take: 1, waits: true})
		},
		"a withdrawal": func(r *replica, c, _ *edge.Conn) {
			r.ask(c, 1, proto.WaitForever, 1, "a")
			r.edge.Receive(c, proto.AppendWithdraw(nil, 1, []byte("a")))
		},
		"a retry, and a stale try": func(r *replica, c, other *edge.Conn) {
			r.sendQ(c, "a", proto.Request{Owner: 1, WaitMillis: proto.WaitForever, Limit: 1})
			r.sendQ(other, "a", proto.Request{Owner: 1, WaitMillis: proto.WaitForever, Limit: 1, Try: 2})
			r.sendQ(c, "a", proto.Request{Owner: 1, WaitMillis: proto.WaitForever, Limit: 1, Try: 1})
		},
		"a release by holder ID": func(r *replica, c, other *edge.Conn) {
			r.sendS(c, job{number: 1, holderID: "x", keys: "a", take: 1, waits: true})
			r.sendS(c, job{number: 2, holderID: "y", keys: "a", take: 1, waits: true})
			r.sendO(other, 3, "x", "a")
		},
		"a client that leaves": func(r *replica, c, _ *edge.Conn) {
			gone := r.open(jobs)
			r.acquire(gone, "a", 99, 600, 1)
			r.acquire(c, "a", 99, 600, 2)
			r.settle()
			r.edge.Leave(gone)
		},
		"too many waiters": func(r *replica, c, _ *edge.Conn) {
			for owner := range uint64(6) {
				r.acquire(c, "a", 5, 9, owner)
			}
			r.acquire(c, "a", 0, 9, 7)
		},
	} {
		observe := func(period func(*Config)) (seen []string) {
			r := newReplica(t, period, func(c *Config) { c.Settings.MaxWaiters = 5 })
			c, other := r.open(jobs), r.open(jobs)
			r.pass(10 * second)
			story(r, c, other)
			for range 9 {
				r.settle()
				s := r.node.Status()
				seen = append(seen, fmt.Sprintln(slices.Sorted(slices.Values(r.got[c])), r.got[other],
					"left", r.node.WaitingPeriod(), "waiters", s.Waiters, "counts", s.Counts.Grants, s.Counts.TimeOuts, s.Counts.Busy))
				clear(r.got)
				r.pass(10 * second)
			}
			return seen
		}
		if got, want := observe(holdBackAMinute), observe(waitAMinute); !slices.Equal(got, want) {
			t.Errorf("%s: got\n%swant\n%s", name, got, want)
		}
	}
}

func TestAHoldBackCostsNoLockAndLogsNoAcquire(t *testing.T) {
	r := newReplica(t, onRules7)
	c := r.open(detailed)
	r.acquire(c, "a", 0, 9, 1)
	r.acquire(c, "b", 0, 9, 2)
	r.settle()
	ended := 0
	r.reopen(holdBackAMinute, func(c *Config) { c.Wait.DoubtEnded = func() { ended++ } })
	r.disk = nil
	c = r.open(detailed)
	r.keep(c, "a", 1001, 600)
	r.release(c, "b", 1002)
	r.acquire(c, "b", 99, 9, 3)
	r.pass(60*second - 1)
	r.expect(c, "K 1001 a, R 1002 b")
	if ops := r.loggedOps(); slices.Contains(ops, 'A') || ended != 0 {
		t.Errorf("logged %q, ended %d times", ops, ended)
	}
	r.pass(1)
	r.expect(c, "A 1003 3 b")
	if r.pass(60 * second); ended != 1 {
		t.Errorf("ended %d times", ended)
	}
}

func TestHeldAcquiresOfAGatewayKeepTheirCallers(t *testing.T) {
	r := newReplica(t, holdBackAMinute)
	gateway := r.open(edge.Gateway{V2: detailed})
	for i, name := range []string{"first", "second"} {
		r.callAs(gateway, name)
		r.ask(gateway, uint64(i), proto.WaitForever, 1, name)
	}
	r.callAs(gateway, "latest")
	r.release(gateway, "none", 7)
	r.pass(60 * second)
	r.ask(gateway, 9, 0, 1, "latest")
	r.settle()
	for _, name := range []string{"first", "second", "latest"} {
		if info, held := r.node.Find(name); !held || info.SecretName != name {
			t.Errorf("%s: held %t, %+v", name, held, info)
		}
	}
}

func TestADeposedLeaderSendsItsHeldAcquiresOn(t *testing.T) {
	tr := newTrio(t, holdBackAMinute)
	old := tr.leader(nil)
	next, c := tr.follower(old), old.open(detailed)
	old.acquire(c, "a", 99, 9, 1)
	tr.pass(func() bool { return old.node.Status().Waiters == 1 })
	tr.handOver(old, next)
	tr.pass(func() bool { return len(old.got[c]) > 0 })
	old.expect(c, fmt.Sprintf("L %s, M %[1]s, end", next.address()))
	if old.node.WaitingPeriod().Left != 0 || old.node.Status().Waiters != 0 || next.node.WaitingPeriod().Left == 0 {
		t.Error("only the one that leads holds anything back")
	}
}

func TestAFollowerThatHasSeenItsLeaderGrantHoldsNothingBack(t *testing.T) {
	tr := newTrio(t, onRules7)
	leader := tr.leader(nil)
	moved := tr.follower(leader)
	moved.node.holdBack = newHoldBack(moved.now + 3600*second)
	moved.node.noteGrant(&consensus.Chosen{Origin: consensus.Ballot{Round: leader.node.lead.ballot.Round - 1, Node: leader.id()}})
	if !moved.node.holdBack.running() {
		t.Fatal("a grant of an earlier leader, which may come from another copy, has ended the hold-back")
	}
	leader.acquire(leader.open(detailed), "a", 0, 9, 1)
	tr.pass(func() bool { return moved.node.table.LastToken() != 0 })
	tr.handOver(leader, moved)
	if left := moved.node.WaitingPeriod().Left; left != 0 {
		t.Errorf("%d ns are left", left)
	}
}
