package sim

import (
	"slices"
	"testing"

	"ticketing/internal/quota"
	"ticketing/lock"
	"ticketing/test/model/history"
)

// quotaScript is a quiet run in which one client, with a quota of two keys, sends only what a test tells it to.
type quotaScript struct {
	sim      *Simulation
	c        *client
	acquires []*op
}

func newQuotaScript() *quotaScript {
	const healAt = 20 * second
	sim := quietRun(1, 3, healAt, ChangeParams{SwitchOff: 1})
	p := &sim.params
	p.Settings = []lock.Settings{{Version: lock.Version, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 16}}
	p.MaxInflight = []int{1 << 16}
	p.Quota = quota.Quota{Keys: 2}
	p.Client.LeaseMax = 10
	c := sim.clients[slices.IndexFunc(sim.clients, func(c *client) bool { return c.secretName() == limitedName })]
	c.wire3 = false
	sim.reduction = Reduction{Clients: []int{c.id}, Requests: 1, Idle: healAt}
	return &quotaScript{sim: sim, c: c}
}

func (s *quotaScript) dialLeader(at Time) {
	s.sim.at(at, func() { s.c.leave(slices.Index(s.sim.hosts, s.sim.leader())) })
}

// acquire waits up to a second for one of the keys. The client relies on a grant that comes at once.
func (s *quotaScript) acquire(at Time, holder string, keys ...string) {
	o := &op{Op: s.sim.newRequest(keys, 1, 1000, 10_000)}
	o.Take = 1
	o.Holder, o.SecretName = holder, limitedName
	s.acquires = append(s.acquires, o)
	s.sim.at(at, func() { s.c.send(o) })
	s.sim.at(at+100*millisecond, func() {
		if o.Outcome == history.Granted {
			s.sim.checks.held(s.c.believe(o))
		}
	})
}

func (s *quotaScript) requireOutcomes(t *testing.T, want ...history.Outcome) {
	t.Helper()
	if f := s.sim.run(); f != nil {
		t.Fatal(f)
	}
	for i, o := range s.acquires {
		if o.Outcome != want[i] {
			t.Errorf("%v has got %v, want %v", o, o.Outcome, want[i])
		}
	}
}

// An acquire that names the keys of two locks of its holder ID enters neither.
func TestAQuotaMayRefuseAHolderConflict(t *testing.T) {
	s := newQuotaScript()
	s.dialLeader(5 * second)
	s.acquire(10*second, "job", "a")
	s.acquire(11*second, "job", "b")
	s.acquire(12*second, "job", "a", "b")
	s.requireOutcomes(t, history.Granted, history.Granted, history.Busy)
}

// The client still relies on its lock, but the recovered cluster has none that it could enter.
func TestAQuotaMayRefuseAHolderFromBeforeARecovery(t *testing.T) {
	s := newQuotaScript()
	s.dialLeader(5 * second)
	s.acquire(10*second, "job", "a")
	s.sim.at(11*second, func() { s.sim.newProcedure(1).recoverOn(s.sim.follower()) })
	// These two fill the quota as they wait, since nothing is granted yet.
	s.acquire(16*second, "second", "b")
	s.acquire(16200*millisecond, "third", "c")
	s.acquire(16400*millisecond, "job", "a")
	s.requireOutcomes(t, history.Granted, history.TimedOut, history.TimedOut, history.Busy)
}
