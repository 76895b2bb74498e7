package consensus_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/kit/need"
	"ticketing/test/model/logsim"
)

// TestWalkWithStores runs simulations in which disks are lost and replaced.
func TestWalkWithStores(t *testing.T) {
	first := need.Seed(t)
	runs := runCount(t, 100, 1000)
	formed, replaced := 0, 0
	for n := first; n < first+uint64(runs) && !t.Failed(); n++ {
		sim := runStoreWalk(t, n)
		if terms(sim) > 0 {
			formed++
		}
		replaced += sim.Stores - len(sim.Members)
	}
	t.Logf("%d runs, %d of them with a leader, %d stores replaced", runs, formed, replaced)
	if !t.Failed() && (formed < runs*9/10 || replaced < runs/8) {
		t.Error("the walk sees too little")
	}
}

func terms(sim *logsim.Simulation) int { return len(sim.Checker.Terms) }

func runStoreWalk(t *testing.T, n uint64) (sim *logsim.Simulation) {
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("%v\nagain with TEST_SEED=%d", r, n)
		}
	}()
	rng := rand.New(rand.NewPCG(n, 3))
	sim = logsim.NewCluster(walkConfig(rng), walkClocks(rng))
	drive(sim, rng, 200+rng.IntN(400))
	if err := calm(sim, rng); err != nil {
		t.Errorf("%v\n%v\nagain with TEST_SEED=%d", err, sim.Refused, n)
	}
	if s := memberStates(sim); strings.Contains(s, "unformed") || strings.Contains(s, "learner") {
		t.Errorf("the members are %s\nagain with TEST_SEED=%d", s, n)
	}
	sim.Checker.CheckLogTime()
	return sim
}

// loseDisk gives a member a new store, if all others are known to vote.
// Messages of the old store may still be in flight.
func loseDisk(m *logsim.Member) {
	for _, other := range m.Sim.Members {
		r, err := DecodeMembership(other.Disk.State.Membership)
		if err != nil || r.State != MemberVoter || r.Stores[m.ID-1] != m.Store {
			return
		}
	}
	m.NewStore(m.Sim.Stores%2 == 0) // forgetting --join must be harmless
	m.Start()
}

// replaceLost proposes the replacement of whatever store is not on the list.
func replaceLost(m *logsim.Member) {
	m.Core.Tick(m.Clock())
	for _, other := range m.Sim.Members {
		if m.Core.Probe().Leads() && m.Core.Membership().Stores[other.ID-1] != other.Store {
			m.Core.Replace(other.ID, other.Store) // or not, if it can't be now
		}
	}
	m.Finish()
}

// reconnect begins a connection to another member again. A walk has no timers, so this
// also ends the wait for verdicts.
func reconnect(m *logsim.Member, rng *rand.Rand) {
	m.Core.Probe().EndProbation()
	other := m.Sim.Members[rng.IntN(len(m.Sim.Members))]
	if other != m && other.Core != nil {
		m.SendHello(other.ID)
		other.SendHello(m.ID)
	}
}
