package consensus

import (
	"slices"
	"testing"
)

// cloneDisk returns what m's disk durably holds at this moment.
func (m *member) cloneDisk() stored {
	state := m.disk.state
	state.entries = slices.Clone(state.entries)
	return state
}

// jump moves the time on, and gives each running member a round.
func (sim *simulation) jump(d MonotonicTime) {
	sim.now += float64(d)
	for _, m := range sim.members {
		if m.core != nil {
			m.settle()
		}
	}
}

// endProbation lets m's wait for verdicts run out, without moving any other timer.
func (m *member) endProbation() { m.core.membership.probation.waiting = false }

// revertedLeader returns a cluster whose leader, member 1, has just restarted on a snapshot
// of its disk. Member 2 knows better. Member 3 has heard nothing since the snapshot.
func revertedLeader(t *testing.T) *simulation {
	t.Helper()
	sim := formedCluster(t, 3)
	leader := sim.members[0]
	snapshot := leader.cloneDisk()
	leader.propose()
	sim.quiesceWithout(3)
	sim.jump(helloInterval)
	sim.quiesceWithout(3)
	sim.net = nil
	leader.swapDisk(snapshot)
	leader.start()
	return sim
}

func TestARevertedLeaderTakesNoPartWhileAMemberRejectsIt(t *testing.T) {
	sim := revertedLeader(t)
	reverted, lagging := sim.members[0], sim.members[2]
	sim.quiesce()
	if by := reverted.core.RejectedAsStale(); by != 2 {
		t.Fatalf("rejected by member %d; refused: %v", by, sim.refused)
	}
	sim.members[1].crash(0)
	promised := reverted.core.promised
	for range 3 {
		sim.jump(2 * never)
		sim.quiesce()
		lagging.elect()
		sim.quiesce()
	}
	if reverted.core.promised != promised || reverted.core.role != RoleFollower || lagging.core.role == RoleLeader {
		t.Errorf("the reverted member has taken part: %s", sim.summary())
	}
	reverted.core.Step(3, new(Ping(3)))
	reverted.settle()
	if len(sim.net) != 0 {
		t.Errorf("it answers a ping, and so would count as up: %+v", sim.net)
	}
}

func TestANewProcessPromisesNothingBeforeTheVerdicts(t *testing.T) {
	sim := revertedLeader(t)
	sim.quiesceWithout(2)
	sim.members[2].elect()
	sim.quiesceWithout(2)
	if sim.members[2].core.role == RoleLeader {
		t.Errorf("the reverted member has promised: %s", sim.summary())
	}
}

func TestANewProcessWaitsOneTimeoutForAMemberThatIsDown(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.members[1]
	sim.members[2].crash(0)
	m.crash(0)
	m.start()
	sim.quiesce()
	if !m.core.onProbation() || m.out.Wake > m.clock()+never {
		t.Fatalf("on probation: %v; asks for a round after %d", m.core.onProbation(), m.out.Wake-m.clock())
	}
	sim.jump(never)
	sim.quiesce()
	expectElection(t, sim.members[0])
}

// Its Accepts and its commit index were ahead of its disk.
func TestALeaderThatLostUnsyncedEntriesIsNotStale(t *testing.T) {
	sim := formedCluster(t, 3)
	leader := sim.members[0]
	for range 3 {
		leader.propose()
		sim.jump(helloInterval)
		for len(sim.net) > 0 {
			p := sim.net[0]
			sim.net = sim.net[1:]
			sim.deliver(p)
			sim.members[1].syncAll()
			sim.members[2].syncAll()
		}
	}
	if leader.core.commit <= leader.core.barrier.last {
		t.Fatalf("nothing is chosen beyond the leader's disk: %s", sim.summary())
	}
	leader.crash(0)
	leader.start()
	sim.quiesce()
	if len(sim.refused) != 0 || leader.core.onProbation() {
		t.Errorf("refused: %v", sim.refused)
	}
}

func TestOnlyAFirstVerdictOfStaleStopsAProcess(t *testing.T) {
	const firstRelease = "it says {1} of itself, and {2} is known of it: it is an older copy of its store, or a second process on one"
	const secondRelease = "peer reports {1} but was last seen at {2}: stale copy of the store, or a second process using it"
	nothing := func(*simulation) {}
	for name, c := range map[string]struct {
		before func(*simulation)
		why    string
		stops  bool
	}{
		"stale, from release 1.0.0": {nothing, firstRelease, true},
		"stale, from release 1.1.0": {nothing, secondRelease, true},
		"taken for a copy":          {nothing, Copy{Node: 2}.Error(), false},
		"the rejecter is stale":     {nothing, "this store is a stale copy: the peer's cluster was formed with it", false},
		"after it has accepted":     {(*simulation).quiesce, secondRelease, false},
		"late, and without a leader": {func(sim *simulation) {
			sim.quiesceWithout(3)
			sim.members[1].endProbation()
		}, secondRelease, true},
		"late, and with a leader": {func(sim *simulation) {
			sim.quiesceWithout(3)
			sim.members[1].endProbation()
			sim.members[0].heartbeat()
			sim.quiesceWithout(3)
		}, secondRelease, false},
	} {
		sim := formedCluster(t, 3)
		m := sim.members[1]
		m.crash(0)
		m.start()
		c.before(sim)
		m.core.RejectedBy(3, c.why)
		if stops := m.core.RejectedAsStale() == 3; stops != c.stops {
			t.Errorf("%s: stopped = %v", name, stops)
		}
		sim.members[2].sendHello(m.id)
		m.sendHello(3)
		sim.quiesce()
		if m.core.onProbation() {
			t.Errorf("%s: it is still stopped although the member has accepted it since", name)
		}
	}
}

// Only the leader has seen the follower's last acknowledgement.
func TestARejectionOutlastsTheLeaderTerm(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, m := sim.members[0], sim.members[1]
	snapshot := m.cloneDisk()
	leader.propose()
	sim.quiesce()
	m.swapDisk(snapshot)
	m.start()
	sim.quiesce()
	leader.crash(0)
	leader.start()
	m.sendHello(leader.id)
	sim.quiesce()
	if by := m.core.RejectedAsStale(); by != leader.id {
		t.Errorf("rejected by member %d", by)
	}
}
