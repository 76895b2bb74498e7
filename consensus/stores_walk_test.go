package consensus

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// TestWalkWithStores runs simulations in which disks are lost and replaced.
func TestWalkWithStores(t *testing.T) {
	first := seed(t)
	runs := runCount(t, 100, 1000)
	formed, replaced := 0, 0
	for n := first; n < first+uint64(runs) && !t.Failed(); n++ {
		sim := runStoreWalk(t, n)
		if sim.terms() > 0 {
			formed++
		}
		replaced += sim.stores - len(sim.members)
	}
	t.Logf("%d runs, %d of them with a leader, %d stores replaced", runs, formed, replaced)
	if !t.Failed() && (formed < runs*9/10 || replaced < runs/8) {
		t.Error("the walk sees too little")
	}
}

func (sim *simulation) terms() int { return len(sim.checker.terms) }

func runStoreWalk(t *testing.T, n uint64) (sim *simulation) {
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("%v\nagain with %s=%d", r, seedVariable, n)
		}
	}()
	rng := rand.New(rand.NewPCG(n, 3))
	sim = newCluster(walkConfig(rng), walkClocks(rng))
	sim.drive(rng, 200+rng.IntN(400))
	if err := sim.calm(rng); err != nil {
		t.Errorf("%v\n%v\nagain with %s=%d", err, sim.refused, seedVariable, n)
	}
	if s := sim.memberStates(); strings.Contains(s, "unformed") || strings.Contains(s, "learner") {
		t.Errorf("the members are %s\nagain with %s=%d", s, seedVariable, n)
	}
	sim.checker.checkLogTime()
	return sim
}

// loseDisk gives a member a new store, if all others are known to vote.
// Messages of the old store may still be in flight.
func (m *member) loseDisk() {
	for _, other := range m.sim.members {
		r, err := DecodeMembership(other.disk.state.membership)
		if err != nil || r.State != MemberVoter || r.Stores[m.id-1] != m.store {
			return
		}
	}
	m.newStore(m.sim.stores%2 == 0) // forgetting --join must be harmless
	m.start()
}

// replaceLost proposes the replacement of whatever store is not on the list.
func (m *member) replaceLost() {
	m.core.Tick(m.clock())
	for _, other := range m.sim.members {
		if m.core.role == RoleLeader && m.core.Membership().Stores[other.id-1] != other.store {
			m.core.Replace(other.id, other.store) // or not, if it can't be now
		}
	}
	m.finish()
}

// reconnect begins a connection to another member again. A walk has no timers, so this
// also ends the wait for verdicts.
func (m *member) reconnect(rng *rand.Rand) {
	m.endProbation()
	other := m.sim.members[rng.IntN(len(m.sim.members))]
	if other != m && other.core != nil {
		m.sendHello(other.id)
		other.sendHello(m.id)
	}
}
