package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/quota"
	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/test/kit/need"
)

// withQuota gives the name "team" a quota, and lifts the caps.
func withQuota(q quota.Quota) func(*Config) {
	quotas := Quotas{"team": q, "other": {}}
	return func(c *Config) {
		c.Quotas, c.MaxInflight = func() Quotas { return quotas }, 1<<16
		c.Settings.MaxKeys, c.Settings.MaxWaiters, c.Settings.MaxWaitersPerKey = 1<<20, 1<<20, 1<<20
	}
}

// sendQ sends q for keys, which are separated by spaces.
func (r *replica) sendQ(c *edge.Conn, keys string, q proto.Request) {
	q.Keys, q.LeaseMillis = []byte(keys), 60_000
	r.edge.Receive(c, proto.AppendAcquireExtended(nil, &q))
}

// tally counts and forgets the answers of c by their letter, as in "A:2 B:1".
func (r *replica) tally(c *edge.Conn) string {
	var counts []string
	for _, letter := range []string{"A", "B", "T"} {
		n := len(slices.DeleteFunc(slices.Clone(r.got[c]), func(answer string) bool { return answer[:1] != letter }))
		if n > 0 {
			counts = append(counts, fmt.Sprint(letter, ":", n))
		}
	}
	delete(r.got, c)
	return strings.Join(counts, " ")
}

func TestQuotasHoldAgainstDeepPipelines(t *testing.T) {
	const depth = 10_000
	for name, c := range map[string]struct {
		quota   quota.Quota
		send    func(r *replica, team *edge.Conn, i uint64)
		answers string
		usage   lock.Usage
	}{
		"leaked locks": {quota.Quota{Keys: 100}, func(r *replica, team *edge.Conn, i uint64) {
			r.acquire(team, fmt.Sprint(i), 0, 60, i)
		}, "A:1100 B:8900", lock.Usage{Holds: 1100}},
		"sets count for each key": {quota.Quota{Keys: 100}, func(r *replica, team *edge.Conn, i uint64) {
			r.sendQ(team, fmt.Sprintf("a%d b%[1]d c%[1]d", i), proto.Request{Owner: i, Limit: 1})
		}, "A:366 B:9634", lock.Usage{Holds: 1098}},
		"waiters count as keys": {quota.Quota{Keys: 100}, func(r *replica, team *edge.Conn, i uint64) {
			r.acquire(team, "k", 60, 60, i)
		}, "A:1 B:8900", lock.Usage{Holds: 1, Waiters: 1099}},
		"waiters at keys that were free": {quota.Quota{Waiters: 10}, func(r *replica, team *edge.Conn, i uint64) {
			r.acquire(team, fmt.Sprint(i/2), 60, 60, i)
		}, "A:5000 B:3990", lock.Usage{Holds: 5000, Waiters: 10 + overshootKeys}},
		"a semaphore has room first": {quota.Quota{Waiters: 10}, func(r *replica, team *edge.Conn, i uint64) {
			r.sendQ(team, "k", proto.Request{Owner: i, WaitMillis: 60_000, Limit: 4000})
		}, "A:4000 B:5956", lock.Usage{Holds: 4000, Waiters: 44}},
		"a try does not wait": {quota.Quota{Waiters: 1}, func(r *replica, team *edge.Conn, i uint64) {
			r.acquire(team, "k", uint16(60*max(0, 2-int(i))), 60, i)
		}, "A:1 T:9998", lock.Usage{Holds: 1, Waiters: 1}},
		"pollers do not use up the keys": {quota.Quota{Keys: 2}, func(r *replica, team *edge.Conn, i uint64) {
			r.acquire(team, "k", 0, 60, i)
		}, "A:1 T:9999", lock.Usage{Holds: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplica(t, withQuota(c.quota))
			team := r.openNamed("team")
			for i := range uint64(depth) {
				c.send(r, team, i)
			}
			r.settle()
			if got, usage := r.tally(team), r.node.table.UsageOf("team"); got != c.answers || usage != c.usage {
				t.Errorf("answers %s with %+v, want %s with %+v", got, usage, c.answers, c.usage)
			}
			if qs := &r.node.quotas; qs.byTenant["team"] != (unappliedCount{}) || len(qs.unapplied)+len(qs.lastEnd) != 0 {
				t.Errorf("acquires still count as unapplied: %+v", qs)
			}
		})
	}
}

// With members far apart, each further commit costs a round trip.
func TestAQuotaOfWaitersSlowsNoAcquireThatDoesNotWait(t *testing.T) {
	need.Slow(t)
	for name, send := range map[string]func(r *replica, c *edge.Conn, i uint64){
		"tries at free keys":       func(r *replica, c *edge.Conn, i uint64) { r.acquire(c, fmt.Sprint(i), 0, 60, i) },
		"tries at one key":         func(r *replica, c *edge.Conn, i uint64) { r.acquire(c, "k", 0, 60, i) },
		"free keys, with a wait":   func(r *replica, c *edge.Conn, i uint64) { r.acquire(c, fmt.Sprint(i), 60, 60, i) },
		"one waiter, and tries on": func(r *replica, c *edge.Conn, i uint64) { r.acquire(c, "k", uint16(60*max(0, 2-int(i))), 60, i) },
	} {
		t.Run(name, func(t *testing.T) {
			commits := func(tenant string) (count int) {
				r := newReplica(t, withQuota(quota.Quota{Waiters: 10}))
				c := r.openNamed(tenant)
				for i := range uint64(20 * overshootKeys) {
					send(r, c, i)
				}
				for r.flush(); c.Inflight() > r.node.table.Waiters(); r.flush() {
					r.sync()
					count++
				}
				return count
			}
			if with, without := commits("team"), commits("other"); with > without {
				t.Errorf("they take %d commits with the quota, and %d without", with, without)
			}
		})
	}
}

func TestOnlyItsOwnTenantWaitsForAQuota(t *testing.T) {
	r := newReplica(t, withQuota(quota.Quota{Keys: 10}))
	team, other := r.openNamed("team"), r.openNamed("other")
	for i := range uint64(2 * overshootKeys) {
		r.acquire(team, fmt.Sprint(i), 0, 60, i)
	}
	r.acquire(other, "k", 0, 60, 1)
	r.runRounds(1)
	if got := r.tally(other); got != "A:1" {
		t.Errorf("after one entry, the other tenant has got %q", got)
	}
}

// The quota fills up while the first try is in the log, and is not applied yet.
func TestAQuotaPassesTheRetryOfAnAcquireThatIsOnItsWay(t *testing.T) {
	r := newReplica(t, withQuota(quota.Quota{Keys: 1}))
	first, again := r.openNamed("team"), r.openNamed("team")
	r.sendQ(first, "a", proto.Request{Owner: 1, Limit: 1})
	r.flush()
	r.sendQ(first, "b", proto.Request{Owner: 2, Limit: 1})
	r.runRounds(1)
	r.expect(first, "A 1001 1 a")
	r.sendQ(again, "b", proto.Request{Owner: 2, Limit: 1, Try: 1})
	r.sendQ(again, "c", proto.Request{Owner: 3, Limit: 1, Try: 1})
	r.settle()
	r.expect(again, "B 3 c, A 1003 2 b")
}

func TestAQuotaRefusesOnlyNewAcquires(t *testing.T) {
	r := newReplica(t, withQuota(quota.Quota{Keys: 3, Waiters: 1}))
	c, again := r.openNamed("team"), r.openNamed("team")
	r.sendQ(c, "a", proto.Request{Owner: 1, Limit: 1})
	r.sendQ(c, "a", proto.Request{Owner: 2, Limit: 1, WaitMillis: 9000})
	r.settle()
	r.sendQ(c, "a", proto.Request{Owner: 3, Limit: 1, WaitMillis: 9000})
	r.sendQ(c, "b", proto.Request{Owner: 4, Limit: 1, WaitMillis: 9000})
	r.settle()
	r.sendQ(c, "c", proto.Request{Owner: 5, Limit: 1, Try: 1})
	r.settle()
	r.expect(c, "A 1001 1 a, B 3 a, A 1002 4 b, B 5 c")
	if got := r.node.QuotaRefusals("team"); got != (QuotaRefusals{Keys: 1, Waiters: 1}) {
		t.Errorf("refusals: %+v", got)
	}

	r.sendQ(again, "b", proto.Request{Owner: 4, Limit: 1, Try: 1})
	r.sendQ(again, "a", proto.Request{Owner: 2, Limit: 1, WaitMillis: 9000, Try: 1})
	r.keep(again, "a", 1001, 60)
	r.edge.Receive(again, proto.AppendWithdraw(nil, 4, []byte("b")))
	r.release(again, "a", 1001)
	r.settle()
	r.expect(again, "A 1003 4 b, K 1001 a, W 4 b, R 1001 a, A 1004 2 a")
	r.acquire(again, "c", 0, 60, 6)
	r.settle()
	r.expect(again, "A 1005 6 c")
}

func TestASurplusConnectionBeginsNothingNew(t *testing.T) {
	r := newReplica(t, withQuota(quota.Quota{Connections: 1}))
	first, surplus := r.openNamed("team"), r.openNamed("team")
	surplus.Surplus = true
	r.sendQ(first, "k", proto.Request{Owner: 1, Limit: 1})
	r.sendQ(first, "k", proto.Request{Owner: 2, Limit: 1, WaitMillis: 9000})
	r.settle()
	r.sendQ(surplus, "new", proto.Request{Owner: 3, Limit: 1, Try: 1})
	r.sendQ(surplus, "k", proto.Request{Owner: 2, Limit: 1, WaitMillis: 9000, Try: 1})
	r.release(surplus, "k", 1001)
	r.settle()
	r.expect(surplus, "B 3 new, R 1001 k, A 1002 2 k")
	if got := r.node.QuotaRefusals("team"); got != (QuotaRefusals{Connections: 1}) {
		t.Errorf("refusals: %+v", got)
	}
}

func TestQuotasChangeWhileTheNodeRuns(t *testing.T) {
	var quotas Quotas
	r := newReplica(t, func(c *Config) { c.Quotas = func() Quotas { return quotas } })
	c := r.openNamed("team")
	for i, step := range []struct {
		keys int
		want string
	}{{0, "A:1"}, {0, "A:1"}, {1, "B:1"}, {3, "A:1"}, {3, "B:1"}, {0, "A:1"}} {
		quotas = Quotas{"team": {Keys: step.keys}}
		r.acquire(c, fmt.Sprint(i), 0, 60, 1)
		if r.settle(); r.tally(c) != step.want {
			t.Errorf("step %d: want %s", i, step.want)
		}
	}
}

func TestHTTPCallersHaveTheQuotasOfTheirNames(t *testing.T) {
	r := newReplica(t, withQuota(quota.Quota{Keys: 1}))
	gateway := r.open(edge.Gateway{})
	for i, name := range []string{"team", "other", "team", "other"} {
		r.edge.Receive(gateway, proto.AppendCaller(nil, &proto.Caller{Address: "192.0.2.1:7", SecretName: name}))
		r.sendQ(gateway, fmt.Sprint(i), proto.Request{Owner: uint64(i), Limit: 1})
		r.settle()
	}
	r.expect(gateway, "A 1001 0 0, A 1002 1 1, B 2 2, A 1003 3 3")
}

// The repeats reach the new leader before its table has their waiters, or knows that they are detached.
func TestAChangeOfLeaderCostsNoPositionAtAQuota(t *testing.T) {
	tr := newTrio(t, withQuota(quota.Quota{Keys: 3, Waiters: 2}))
	old := tr.leader(nil)
	next := tr.follower(old)
	c := old.openNamed("team")
	old.acquire(c, "k", 0, 60, 1)
	old.acquire(c, "k", 60, 60, 2)
	old.sendQ(c, "k", proto.Request{Owner: 3, Limit: 1, WaitMillis: 60_000})
	tr.pass(func() bool { return old.node.table.Waiters() == 2 })

	next.node.Message(old.id(), &consensus.Message{Type: consensus.MsgTransferLeadership, Ballot: old.node.lead.ballot})
	for !next.node.isLeader() {
		tr.round()
	}
	c = next.openNamed("team")
	next.sendQ(c, "k", proto.Request{Owner: 3, Limit: 1, WaitMillis: 60_000, Try: 1})
	next.acquire(c, "k", 60, 60, 2)
	next.acquire(c, "k", 60, 60, 4)
	next.release(c, "k", 1001)
	next.submit()
	if next.node.lead.phase == termInEffect {
		t.Fatal("the new leader has caught up too soon")
	}
	tr.pass(func() bool { return len(next.got[c]) == 3 })
	next.expect(c, "B 4 k, R 1001 k, A 1002 2 k")
}

// After a change of leader, each of these acquires looks like the repeat of the one waiter that is detached.
func TestAcquiresWithOneOwnerStayWithinTheQuotaOfWaiters(t *testing.T) {
	const most = 10
	tr := newTrio(t, withQuota(quota.Quota{Waiters: most}))
	old := tr.leader(nil)
	next := tr.follower(old)
	c := old.openNamed("team")
	old.acquire(c, "k", 0, 60, 1)
	old.acquire(c, "k", 60, 60, 2)
	tr.pass(func() bool { return old.node.table.Waiters() == 1 })
	tr.handOver(old, next)

	c = next.openNamed("team")
	for range 20 * overshootKeys {
		next.acquire(c, "k", 60, 60, 2)
	}
	tr.pass(func() bool { return c.Inflight() == next.node.table.Waiters() })
	if waiters := next.node.table.Waiters(); waiters > most+overshootKeys {
		t.Errorf("%d waiters under a quota of %d", waiters, most)
	}
}

// Each entry brings acquires of keys that the table shows as free, and nearly all of them have to wait.
func TestWaitersExceedTheirQuotaOnlyOnce(t *testing.T) {
	const most, burst = 10, 400
	for name, request := range map[string]func(key, i uint64) (keys string, limit uint16){
		"semaphores": func(key, _ uint64) (string, uint16) { return fmt.Sprint(key), 2 },
		"sets":       func(key, i uint64) (string, uint16) { return fmt.Sprintf("a%d-%d z%[1]d", key, i), 1 },
		"readers behind a writer": func(key, i uint64) (string, uint16) {
			return fmt.Sprint(key), uint16(1 + min(i, 1)*burst)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplica(t, withQuota(quota.Quota{Waiters: most}))
			team := r.openNamed("team")
			for key := range uint64(10) {
				for i := range uint64(burst) {
					keys, limit := request(key, i)
					r.sendQ(team, keys, proto.Request{Owner: 1 + key*burst + i, WaitMillis: 60_000, Limit: limit})
				}
				r.settle()
			}
			if waiters := r.node.table.UsageOf("team").Waiters; waiters > most+overshootKeys {
				t.Errorf("%d waiters under a quota of %d", waiters, most)
			}

			delete(r.got, team)
			for i := range uint64(burst) {
				r.acquire(team, fmt.Sprint("free", i), 60, 60, i)
			}
			if r.runRounds(1); r.tally(team) != fmt.Sprint("A:", burst) {
				t.Error("acquires of free keys are refused or held up")
			}
		})
	}
}

// After a break, all waiters of a key repeat their acquires at once. At one commit for each, the last would miss the
// grace period, and the tenant's other commands would wait behind them.
func TestWaitersAtTheirQuotaRepeatTogether(t *testing.T) {
	for name, q := range map[string]quota.Quota{"keys": {Keys: 1}, "waiters": {Waiters: 1}} {
		t.Run(name, func(t *testing.T) {
			r := newReplica(t, withQuota(q))
			first, again := r.openNamed("team"), r.openNamed("team")
			r.sendQ(first, "k", proto.Request{Owner: 1, Limit: 3})
			r.sendQ(first, "k", proto.Request{Owner: 2, Limit: 3}) // the table cannot tell that the next will wait
			for i := range uint64(2 * overshootKeys) {
				r.sendQ(first, "k", proto.Request{Owner: 3 + i, Limit: 3, WaitMillis: 60_000})
			}
			r.settle()
			waiters := r.node.table.Waiters()
			if waiters < overshootKeys/2 {
				t.Fatalf("only %d wait", waiters)
			}
			for i := range uint64(waiters) {
				r.sendQ(again, "k", proto.Request{Owner: 4 + i, Limit: 3, WaitMillis: 60_000, Try: 1})
			}
			r.release(again, "other", 7)
			r.runRounds(10)
			r.expect(again, "N 7 other")
			if got := r.node.table.Waiters(); got != waiters {
				t.Errorf("%d of %d wait", got, waiters)
			}
		})
	}
}
