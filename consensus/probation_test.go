package consensus_test

import (
	"maps"
	"slices"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

// cloneDisk returns what m's disk durably holds at this moment.
func cloneDisk(m *logsim.Member) logsim.Stored {
	state := m.Disk.State
	state.Entries = slices.Clone(state.Entries)
	state.Chunks = maps.Clone(state.Chunks)
	return state
}

// jump moves the time on, and gives each running member a round.
func jump(sim *logsim.Simulation, d MonotonicTime) {
	sim.Now += float64(d)
	for _, m := range sim.Members {
		if m.Core != nil {
			m.Settle()
		}
	}
}

// revertedLeader returns a cluster whose leader, member 1, has just restarted on a snapshot
// of its disk. Member 2 knows better. Member 3 has heard nothing since the snapshot.
func revertedLeader(t *testing.T) *logsim.Simulation {
	t.Helper()
	sim := formedCluster(t, 3)
	leader := sim.Members[0]
	snapshot := cloneDisk(leader)
	leader.Propose()
	sim.QuiesceWithout(3)
	jump(sim, HelloInterval)
	sim.QuiesceWithout(3)
	sim.Net = nil
	leader.SwapDisk(snapshot)
	leader.Start()
	return sim
}

func TestARevertedLeaderTakesNoPartWhileAMemberRejectsIt(t *testing.T) {
	sim := revertedLeader(t)
	reverted, lagging := sim.Members[0], sim.Members[2]
	sim.Quiesce()
	if by := reverted.Core.RejectedAsStale(); by != 2 {
		t.Fatalf("rejected by member %d; refused: %v", by, sim.Refused)
	}
	sim.Members[1].Crash(0)
	promised := reverted.Core.State().Ballot
	for range 3 {
		jump(sim, 2*logsim.Never)
		sim.Quiesce()
		lagging.Elect()
		sim.Quiesce()
	}
	if reverted.Core.State().Ballot != promised || reverted.Core.State().Role != RoleFollower || lagging.Core.Probe().Leads() {
		t.Errorf("the reverted member has taken part: %s", sim.Summary())
	}
	reverted.Core.Step(3, new(Ping(3)))
	reverted.Settle()
	if len(sim.Net) != 0 {
		t.Errorf("it answers a ping, and so would count as up: %+v", sim.Net)
	}
}

func TestANewProcessPromisesNothingBeforeTheVerdicts(t *testing.T) {
	sim := revertedLeader(t)
	sim.QuiesceWithout(2)
	sim.Members[2].Elect()
	sim.QuiesceWithout(2)
	if sim.Members[2].Core.Probe().Leads() {
		t.Errorf("the reverted member has promised: %s", sim.Summary())
	}
}

func TestANewProcessWaitsOneTimeoutForAMemberThatIsDown(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.Members[1]
	sim.Members[2].Crash(0)
	m.Crash(0)
	m.Start()
	sim.Quiesce()
	if !m.Core.OnProbation() || m.Out.Wake > m.Clock()+logsim.Never {
		t.Fatalf("on probation: %v; asks for a round after %d", m.Core.OnProbation(), m.Out.Wake-m.Clock())
	}
	jump(sim, logsim.Never)
	sim.Quiesce()
	expectElection(t, sim.Members[0])
}

// Its Accepts and its commit index were ahead of its disk.
func TestALeaderThatLostUnsyncedEntriesIsNotStale(t *testing.T) {
	sim := formedCluster(t, 3)
	leader := sim.Members[0]
	for range 3 {
		leader.Propose()
		jump(sim, HelloInterval)
		for len(sim.Net) > 0 {
			p := sim.Net[0]
			sim.Net = sim.Net[1:]
			sim.Deliver(p)
			sim.Members[1].SyncAll()
			sim.Members[2].SyncAll()
		}
	}
	if leader.Core.State().Commit <= leader.Core.LastDurable() {
		t.Fatalf("nothing is chosen beyond the leader's disk: %s", sim.Summary())
	}
	leader.Crash(0)
	leader.Start()
	sim.Quiesce()
	if len(sim.Refused) != 0 || leader.Core.OnProbation() {
		t.Errorf("refused: %v", sim.Refused)
	}
}

func TestOnlyAFirstVerdictOfStaleStopsAProcess(t *testing.T) {
	const stale = "peer reports {1} but was last seen at {2}: stale copy of the store, or a second process using it"
	nothing := func(*logsim.Simulation) {}
	for name, c := range map[string]struct {
		before func(*logsim.Simulation)
		why    string
		stops  bool
	}{
		"stale":                 {nothing, stale, true},
		"taken for a copy":      {nothing, Copy{Node: 2}.Error(), false},
		"the rejecter is stale": {nothing, "this store is a stale copy: the peer's cluster was formed with it", false},
		"after it has accepted": {(*logsim.Simulation).Quiesce, stale, false},
		"late, and without a leader": {func(sim *logsim.Simulation) {
			sim.QuiesceWithout(3)
			sim.Members[1].Core.Probe().EndProbation()
		}, stale, true},
		"late, and with a leader": {func(sim *logsim.Simulation) {
			sim.QuiesceWithout(3)
			sim.Members[1].Core.Probe().EndProbation()
			sim.Members[0].Heartbeat()
			sim.QuiesceWithout(3)
		}, stale, false},
	} {
		sim := formedCluster(t, 3)
		m := sim.Members[1]
		m.Crash(0)
		m.Start()
		c.before(sim)
		m.Core.RejectedBy(3, c.why)
		if stops := m.Core.RejectedAsStale() == 3; stops != c.stops {
			t.Errorf("%s: stopped = %v", name, stops)
		}
		sim.Members[2].SendHello(m.ID)
		m.SendHello(3)
		sim.Quiesce()
		if m.Core.OnProbation() {
			t.Errorf("%s: it is still stopped although the member has accepted it since", name)
		}
	}
}

// Only the leader has seen the follower's last acknowledgement.
func TestARejectionOutlastsTheLeaderTerm(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, m := sim.Members[0], sim.Members[1]
	snapshot := cloneDisk(m)
	leader.Propose()
	sim.Quiesce()
	m.SwapDisk(snapshot)
	m.Start()
	sim.Quiesce()
	leader.Crash(0)
	leader.Start()
	m.SendHello(leader.ID)
	sim.Quiesce()
	if by := m.Core.RejectedAsStale(); by != leader.ID {
		t.Errorf("rejected by member %d", by)
	}
}
