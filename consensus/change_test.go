package consensus_test

import (
	"errors"
	"strings"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

// changeTo has a leader change the members to a list such as "1,2,3+4", and waits until that is done.
func changeTo(t *testing.T, leader *logsim.Member, list string) {
	t.Helper()
	leader.Sim.Now += 1000
	if err := leader.Change(leader.Sim.ParseList(list)); err != nil {
		t.Fatal(err)
	}
	leader.Sim.Quiesce()
	if s := leader.Core.ChangeState(); s.Phase != ChangeNone || s.Err != nil {
		t.Fatalf("the change to %s is not done: %+v%s", list, s, leader.Sim.Summary())
	}
}

// catchUp lets the leader's heartbeat reach those that have not heard it yet.
func catchUp(leader *logsim.Member) {
	leader.Sim.Quiesce()
	leader.Heartbeat()
	leader.Sim.Quiesce()
}

// listedCluster returns three voters, led by member 1, that have a list in their log.
func listedCluster(t *testing.T) *logsim.Simulation {
	t.Helper()
	sim := formedCluster(t, 3)
	changeTo(t, sim.Members[0], "1,2,3")
	return sim
}

// withTwoLearners returns a sole voter whose learners 2 and 3 have caught up.
func withTwoLearners(t *testing.T, cfg Config) *logsim.Simulation {
	t.Helper()
	sim := logsim.NewSoleVoter(cfg, 1)
	sim.Quiesce()
	first := sim.Members[0]
	sim.AddMachine(2, 1)
	sim.AddMachine(3, 1)
	changeTo(t, first, "1+2,3")
	for _, m := range sim.Members[1:] {
		m.StartWith(first.Core.List())
	}
	catchUp(first)
	return sim
}

func TestAClusterThatNeverChangesHasNoListAnywhere(t *testing.T) {
	sim := formedCluster(t, 3)
	if err := sim.Members[0].Change(sim.ParseList("2,3")); err == nil {
		t.Fatal("the leader removes itself")
	}
	expectElection(t, sim.Members[1])
	for _, m := range sim.Members {
		h, _ := m.Core.Hello()
		if m.Disk.State.Membership[0] != 2 || AppendHello(nil, &h)[0] != byte(m.Node) || len(sim.Checker.Proposals) > 0 {
			t.Errorf("member %d has written what an earlier release can't read", m.ID)
		}
	}
}

func TestAMemberThatCountsAsDownHoldsUpAChange(t *testing.T) {
	sim := listedCluster(t)
	leader := sim.Members[0]
	if err := leader.Core.Change(sim.ParseList("1,2"), []NodeID{2}); err != nil {
		t.Fatal(err)
	}
	catchUp(leader)
	if s := leader.Core.ChangeState(); s.Phase != ChangeChecking || len(s.Wanted) != 2 {
		t.Fatalf("%+v", s)
	}
	if err := leader.Core.Change(sim.ParseList("1,3"), nil); !errors.Is(err, ErrTryAgain) {
		t.Errorf("a second change: %v", err)
	}
	expectElection(t, sim.Members[2])
	if s := leader.Core.ChangeState(); s.Phase != ChangeNone || !errors.Is(s.Err, ErrTryAgain) {
		t.Errorf("after it has lost the leadership: %+v", s)
	}
}

func TestAChangeToTheSameListCostsNoLeaderTerm(t *testing.T) {
	sim := listedCluster(t)
	before := sim.Members[0].Core.State()
	changeTo(t, sim.Members[0], "1,2,3")
	if after := sim.Members[0].Core.State(); after != before {
		t.Errorf("%+v, and it was %+v", after, before)
	}
}

func TestAStoreKeepsItsNumber(t *testing.T) {
	sim := listedCluster(t)
	wanted := sim.ParseList("1,2+3")
	wanted[2].Node = 4
	if err := sim.Members[0].Core.CheckChange(wanted); err == nil || !strings.Contains(err.Error(), "can't change its number") {
		t.Error(err)
	}
}

func TestLeadershipGoesOnlyToVoters(t *testing.T) {
	sim := withTwoLearners(t, Config{})
	leader := sim.Members[0]
	leader.Core.TransferLeadership()
	if !leader.Core.Ready() {
		t.Error("a sole voter stops proposing for a successor that it can't have")
	}
	changeTo(t, leader, "1,3+2")
	for n, want := range map[NodeID]string{2: "not a voter", 5: "no node 5"} {
		if err := leader.Core.TransferTo(n); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("to %d: %v", n, err)
		}
	}
	leader.Core.TransferLeadership()
	catchUp(leader)
	if !sim.Members[2].Core.Ready() {
		t.Errorf("the other voter does not lead: %s", sim.Summary())
	}
}

func TestATransferToOneMemberEndsByItselfIfItFails(t *testing.T) {
	sim := listedCluster(t)
	leader := sim.Members[0]
	sim.Members[2].Crash(0)
	if err := leader.Core.TransferTo(3); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if !leader.Core.TransferringLeadership() {
			break
		}
		sim.Now += float64(logsim.Never) / 2
		catchUp(leader)
	}
	if !leader.Core.Ready() {
		t.Fatalf("the leader has not resumed, or has handed over to another: %s", sim.Summary())
	}
	if err := leader.Core.TransferTo(3); err == nil || errors.Is(err, ErrTryAgain) {
		t.Errorf("to a member that is known to be down: %v", err)
	}
}

// Stepping down would fail its clients, and nobody could take over.
func TestASoleVoterLeadsThroughASlowWrite(t *testing.T) {
	sim := withTwoLearners(t, Config{ElectionTimeout: testTimeout, Heartbeat: testTimeout / 5})
	leader := sim.Members[0]
	leader.Propose()
	before := leader.Core.State().Ballot
	for range 10 {
		sim.Now += testTimeout
		leader.Settle()
		if !leader.Core.Leading() || leader.Core.State().Ballot != before {
			t.Fatal(sim.Summary())
		}
	}
}

func TestAStandaloneStoreBecomesTheFirstMember(t *testing.T) {
	sim := logsim.NewSimulation(Config{SnapshotBytes: 2 * EntryOverhead}, []float64{1})
	first := sim.Members[0]
	for range 4 {
		sim.Quiesce()
		first.Propose()
	}
	sim.Quiesce()
	first.Convert()
	sim.Quiesce()
	joiner := sim.AddMachine(2, 1)
	changeTo(t, first, "1+2")
	joiner.StartWith(first.Core.List())
	catchUp(first)
	catchUp(first)
	if joiner.Machine.Slot != 7 || joiner.Machine.Hash != first.Machine.Hash {
		t.Error(sim.Summary())
	}
}

func TestAListSurvivesACrashBetweenItsSnapshotAndTheRecord(t *testing.T) {
	sim := withTwoLearners(t, Config{SnapshotBytes: 1, Limits: Limits{KeptBytes: 1, AwaitedBytes: 1}})
	leader, late := sim.Members[0], sim.Members[2]
	late.Crash(0)
	record := late.Disk.State.Membership
	changeTo(t, leader, "1,2,3")
	leader.Core.RequestSnapshot()
	catchUp(leader)
	late.Start()
	catchUp(leader)
	catchUp(leader)
	late.Crash(0)
	late.Disk.State.Membership = record
	late.Start()
	if late.Restored == 0 || !late.Core.Probe().Votes() || !late.Core.List().Equal(leader.Core.List()) {
		t.Error(sim.Summary())
	}
}

// Its Prepare reaches a member only once they are connected, and its first attempt may be over by then.
func TestACandidateKeepsTheMembersThatItHasFound(t *testing.T) {
	sim := listedCluster(t)
	leader, late := sim.Members[0], sim.Members[2]
	sim.AddMachine(4, 1)
	sim.Now += 1000
	if err := leader.Change(sim.ParseList("1,2+4")); err != nil {
		t.Fatal(err)
	}
	sim.QuiesceBut(func(p logsim.Packet) bool { return p.To == 3 && p.M.Type == MsgAccept || p.M.Type == MsgAccepted })
	leader.Crash(0)
	late.Elect()
	sim.Quiesce()
	late.Core.Probe().TimeOut()
	if got := late.Core.Contacts(); len(got) != 3 || got[2].Node != 4 {
		t.Errorf("%+v%s", got, sim.Summary())
	}
}

func TestARemovedMemberGetsNoPreVote(t *testing.T) {
	sim := listedCluster(t)
	leader, removed := sim.Members[0], sim.Members[2]
	sim.Now += 1000
	if err := leader.Change(sim.ParseList("1,2")); err != nil {
		t.Fatal(err)
	}
	sim.QuiesceBut(func(p logsim.Packet) bool { return p.To == 3 && p.M.Type == MsgAccept || p.Hello != nil })
	sim.Members[1].Core.PeerDisconnected(1)
	sim.Members[1].Settle()
	removed.Core.Probe().PreVote()
	removed.Settle()
	deliverOnly(sim, 3, 2)
	deliverOnly(sim, 2, 3)
	if sim.Members[1].Core.Probe().Applied() != 3 || removed.Core.State().Ballot != leader.Core.State().Ballot {
		t.Error(sim.Summary())
	}
}

func TestTheFirstListWaitsForAReplacementOfTheOlderKind(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, fresh := sim.Members[0], sim.Members[2]
	fresh.NewStore(true)
	fresh.Start()
	sim.Quiesce()
	if _, err := leader.Core.Replace(3, fresh.Store); err != nil {
		t.Fatal(err)
	}
	if err := leader.Change(sim.ParseList("1,2")); !errors.Is(err, ErrTryAgain) {
		t.Fatalf("while the replacement is not applied: %v", err)
	}
	// The new store can't learn its minimum ballot without a hello from 2.
	apart := func(p logsim.Packet) bool { return p.From == 2 && p.To == 3 }
	for range 2 {
		fresh.Core.Probe().EndProbation()
		leader.Heartbeat()
		sim.QuiesceBut(apart)
	}
	if err := leader.Change(sim.ParseList("1,2,3")); !errors.Is(err, ErrTryAgain) || !strings.Contains(err.Error(), "no vote yet") {
		t.Fatalf("while the new store has no vote: %v", err)
	}
}

// The leader can't know whether a store that is down has got its vote.
func TestALearnerOfTheOlderKindVotesOnceItHasAppliedAList(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, fresh := sim.Members[0], sim.Members[2]
	fresh.NewStore(true)
	if _, err := leader.Core.Replace(3, fresh.Store); err != nil {
		t.Fatal(err)
	}
	leader.Settle()
	sim.Quiesce()
	changeTo(t, leader, "1,2,3")
	fresh.Start()
	sim.Quiesce()
	if !fresh.Core.IsLearner() {
		t.Fatalf("it takes part before it has the log: %s", sim.Summary())
	}
	catchUp(leader)
	leader.Crash(0)
	expectElection(t, fresh)
}

// This is what init --join and replace-store come to in a cluster that has a list.
func TestAStoreThatWasMadeFromTheFoundersListWaitsToBeListed(t *testing.T) {
	for _, join := range []bool{false, true} {
		sim := listedCluster(t)
		leader, fresh := sim.Members[0], sim.Members[2]
		fresh.NewStore(join)
		fresh.Start()
		sim.Quiesce()
		if !refusedWith(sim, "unknown store") || !refusedWith(sim, "peer expects store") || fresh.Core.Retired() != NotRetired {
			t.Fatalf("%v%s", sim.Refused, sim.Summary())
		}
		if _, err := leader.Core.Replace(3, fresh.Store); err == nil {
			t.Error("a replacement of the older kind is proposed after a list")
		}
		changeTo(t, leader, "1,2+3")
		fresh.Redial()
		catchUp(leader)
		changeTo(t, leader, "1,2,3")
		leader.Crash(0)
		expectElection(t, fresh)
	}
}

func TestAPromiseDoesNotPassToTheNextStoreOfANumber(t *testing.T) {
	sim := formedCluster(t, 5)
	leader, candidate := sim.Members[0], sim.Members[2]
	changeTo(t, leader, "1,2,3,4,5")
	apart := func(p logsim.Packet) bool { return (p.From == 2 || p.From == 3) != (p.To == 2 || p.To == 3) }
	candidate.Elect()
	successor := sim.AddMachine(2, 1)
	sim.Now += 1000
	if err := leader.Change(sim.ParseList("1,3,4,5+6")); err != nil {
		t.Fatal(err)
	}
	sim.QuiesceBut(apart)
	if !candidate.Core.HasVoteOf(2) {
		t.Fatalf("the test has not reached its case: %s", sim.Summary())
	}
	leader.Redial()
	deliverOnly(sim, 1, 3)
	if candidate.Core.Contacts()[1].Store != successor.Store || candidate.Core.HasVoteOf(2) {
		t.Error(sim.Summary())
	}
}

func TestACandidateAsksAMemberThatConnectsLate(t *testing.T) {
	sim := listedCluster(t)
	late, candidate := sim.Members[1], sim.Members[2]
	sim.Members[0].Crash(0)
	late.Start()
	late.Core.Probe().EndProbation()
	candidate.Elect()
	sim.QuiesceWithout(2)
	late.Redial()
	sim.Quiesce()
	if !candidate.Core.Ready() {
		t.Error(sim.Summary())
	}
}

// Nothing repeats an acknowledgement while the log is idle.
func TestALearnerWhoseAcknowledgementIsLostStillCountsAsCaughtUp(t *testing.T) {
	sim := withTwoLearners(t, Config{})
	leader := sim.Members[0]
	lost := func(p logsim.Packet) bool { return p.M.Type == MsgAccepted }
	leader.Elect()
	sim.QuiesceBut(lost)
	leader.Heartbeat()
	sim.QuiesceBut(lost)
	if f, _ := leader.Core.Follower(2); !f.CaughtUp || !f.Learner {
		t.Errorf("%+v", f)
	}
}

// Rule 10: hearing of a list that is not done must not cut a member off from its own quorum.
func TestAStoreKeepsItsNumberUntilItsReplacementIsDone(t *testing.T) {
	sim := listedCluster(t)
	m, old := sim.Members[0], sim.Members[1]
	successor := sim.AddMachine(2, 1)
	h, _ := sim.Members[2].Core.Hello()
	l := h.Newest.Unpack()
	l.Slot, l.Members = 3, []Member{m.Listed(true), successor.Listed(false), sim.Members[2].Listed(true)}
	h.Newest, h.Applied = l.Pack(), 3
	for _, c := range []struct {
		done Slot
		want StoreID
	}{{2, old.Store}, {3, successor.Store}} {
		h.Done = c.done
		if err := m.Core.HandleHello(&h); err != nil || m.Core.Contacts()[0].Store != c.want {
			t.Errorf("with slot %d done: %+v, %v", c.done, m.Core.Contacts(), err)
		}
	}
}
