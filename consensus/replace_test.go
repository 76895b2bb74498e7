package consensus_test

import (
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

// replaceStore3 destroys the disk of member 3, replaces its store, and runs until
// the leader has applied the replacement.
func replaceStore3(t *testing.T, sim *logsim.Simulation) *logsim.Member {
	t.Helper()
	m := sim.Members[2]
	m.Crash(0)
	sim.Quiesce()
	m.NewStore(true)
	m.Start()
	sim.Quiesce()
	expectMemberStates(t, sim, "voter voter learner")
	leader := sim.Members[0]
	leader.Heartbeat()
	sim.Quiesce()
	if _, err := leader.Core.Replace(3, m.Store); err != nil {
		t.Fatal(err)
	}
	leader.Settle()
	return m
}

func TestAReplacedStoreVotesOnceItHasCaughtUp(t *testing.T) {
	sim := formedCluster(t, 3)
	for range 3 {
		sim.Members[0].Propose()
		sim.Quiesce()
	}
	before := sim.Members[0].Core.State().Ballot
	m := replaceStore3(t, sim)
	// The new store connects again; its learner's acknowledgement counts for
	// nothing.
	sim.Quiesce()
	m.Crash(0)
	m.Start()
	sim.Quiesce()
	sim.Members[0].Heartbeat()
	sim.Quiesce()
	if m.Core.Membership().MinBallot == (Ballot{}) && m.Core.IsLearner() {
		t.Fatalf("the learner knows no floor: %s", sim.Summary())
	}
	sim.Members[0].Heartbeat()
	sim.Quiesce()
	sim.Members[0].Heartbeat()
	sim.Quiesce()
	expectMemberStates(t, sim, "voter voter voter")
	if leader := sim.Members[0].Core; !before.Less(leader.State().Ballot) || !leader.Leading() {
		t.Errorf("the leader's ballot was %v: %s", before, sim.Summary())
	}
	if m.Core.State().Ballot.Less(sim.Members[0].Core.State().Ballot) {
		t.Errorf("the new voter has promised %v", m.Core.State().Ballot)
	}
	// Now it is one of a majority.
	sim.Members[1].Crash(0)
	sim.Members[0].Propose()
	sim.Quiesce()
	if leader := sim.Members[0].Core; leader.State().Commit != leader.State().Last {
		t.Errorf("nothing is chosen with the new voter: %s", sim.Summary())
	}
}

func TestALearnerCountsForNothing(t *testing.T) {
	sim := formedCluster(t, 3)
	m := replaceStore3(t, sim)
	sim.QuiesceBut(func(p logsim.Packet) bool { return p.From == 2 && p.To == 3 })
	sim.Members[1].Crash(0) // so the learner never hears what it has promised
	m.Core.Probe().EndProbation()
	leader := sim.Members[0]
	commit := leader.Core.State().Commit
	for range 3 {
		leader.Propose()
		leader.Heartbeat()
		sim.Quiesce()
	}
	expectMemberState(t, m, MemberLearner)
	if floor := m.Core.Membership().MinBallot; floor != (Ballot{}) {
		t.Errorf("the floor is %v, and one member was never heard", floor)
	}
	if leader.Core.State().Commit != commit {
		t.Errorf("slot %d is chosen by a leader and a learner", leader.Core.State().Commit)
	}
	if last := leader.Core.State().Last; m.Core.State().Last != last {
		t.Errorf("the learner has slot %d of %d", m.Core.State().Last, last)
	}
	// Nor does it promise, or stand for election.
	m.Core.Probe().PreVote()
	m.Settle()
	promised := m.Core.State().Ballot
	m.Core.Step(2, &Message{Type: MsgPrepare, Ballot: Ballot{99, 2}, Slot: 1})
	m.Core.Step(2, &Message{Type: MsgPreVote, Ballot: Ballot{99, 2}})
	sim.Net = nil
	m.Settle()
	m.SyncAll()
	if len(sim.Net) != 0 || m.Core.State().Ballot != promised {
		t.Errorf("a learner answers %+v and has promised %v", sim.Net, m.Core.State().Ballot)
	}
}

// From the moment that the replacement is in the leader's log the old store does
// not count for it, chosen or not.
func TestTheOldStoreCountsNoLonger(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, old := sim.Members[0], sim.Members[2]
	leader.Heartbeat()
	sim.Quiesce()
	if _, err := leader.Core.Replace(3, StoreID{77}); err != nil {
		t.Fatal(err)
	}
	leader.Settle()
	commit := leader.Core.State().Commit
	sim.QuiesceWithout(2)
	if leader.Core.State().Commit != commit {
		t.Errorf("the old store has chosen slot %d", leader.Core.State().Commit)
	}
	leader.Heartbeat()
	sim.Quiesce()
	if leader.Core.State().Commit == commit {
		t.Error("the replacement is not chosen with the other member")
	}
	if old.Hello == nil || leader.Core.AcceptsFrom(old.Hello) {
		t.Error("the old store is heard after it was replaced")
	}
}

// A candidate that finds a replacement in what it recovers does not count the
// promise of the store that is replaced.
func TestAReplacedStoresPromiseDoesNotCount(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, candidate, old := sim.Members[0], sim.Members[1], sim.Members[2]
	leader.Heartbeat()
	sim.Quiesce()
	if _, err := leader.Core.Replace(3, StoreID{77}); err != nil {
		t.Fatal(err)
	}
	leader.Settle()
	deliverOnly(sim, 1, 2)
	candidate.SyncAll()
	sim.Net = nil
	leader.Crash(0)
	candidate.Elect()
	sim.Quiesce()
	if candidate.Core.Probe().Leads() || old.Core.Probe().Leads() {
		t.Errorf("%s", sim.Summary())
	}
	if !candidate.Core.HasVoteOf(3) {
		t.Error("the old store did promise, it should not have counted")
	}
}

// deliverOnly delivers what is under way from one member to another.
func deliverOnly(sim *logsim.Simulation, from, to NodeID) {
	net := sim.Net
	sim.Net = nil
	for _, p := range net {
		if p.From == from && p.To == to {
			sim.Deliver(p)
		}
	}
}

func TestInvalidReplacementsAreRefused(t *testing.T) {
	sim := formedCluster(t, 3)
	leader := sim.Members[0]
	leader.Heartbeat()
	sim.Quiesce()
	for name, c := range map[string]struct {
		n     NodeID
		store StoreID
	}{
		"the leader itself":    {1, StoreID{77}},
		"no member":            {4, StoreID{77}},
		"no store":             {3, StoreID{}},
		"a store on the list":  {3, sim.Members[1].Store},
		"a store of the place": {3, sim.Members[2].Store},
	} {
		if s, err := leader.Core.Replace(c.n, c.store); err == nil {
			t.Errorf("%s: proposed in slot %d", name, s)
		}
	}
	if s, err := sim.Members[1].Core.Replace(3, StoreID{77}); err == nil {
		t.Errorf("a follower proposes in slot %d", s)
	}
	if _, err := leader.Core.Replace(3, StoreID{77}); err != nil {
		t.Fatal(err)
	}
	leader.Settle()
	if s, err := leader.Core.Replace(2, StoreID{78}); err == nil {
		t.Errorf("a second one at the same time, in slot %d", s)
	}
	sim.Quiesce()
	// 3 is a store that no member has ever seen: 1 and 2 are all that is left.
	if s, err := leader.Core.Replace(2, StoreID{78}); err == nil {
		t.Errorf("the last voter beside the leader is replaced in slot %d", s)
	}
}

// A LeaderStart at the floor is not above it: the old store may have promised
// that very ballot.
func TestALearnerWaitsForABallotAboveItsMinimum(t *testing.T) {
	for _, c := range []struct {
		floor, mark Ballot
		votes       bool
	}{
		{Ballot{}, Ballot{5, 1}, false},
		{Ballot{5, 2}, Ballot{5, 1}, false},
		{Ballot{5, 1}, Ballot{5, 1}, false},
		{Ballot{5, 1}, Ballot{5, 2}, true},
	} {
		membership := MembershipRecord{State: MemberLearner, MinBallot: c.floor, Stores: [MaxMembers]StoreID{{1}, {2}, {3}}}
		core := New(Config{Node: 2, List: Founders(3), Store: StoreID{2}}, Recovered{
			Promised:   Ballot{4, 1},
			Commit:     1,
			Membership: AppendMembership(nil, &membership),
			Entries:    []Entry{{Slot: 1, Ballot: c.mark, Origin: c.mark, Kind: KindLeaderStart}},
		}, 0)
		var out Output
		core.Take(&out)
		if core.Probe().Votes() != c.votes {
			t.Errorf("floor %v, LeaderStart of %v applied: votes is %v", c.floor, c.mark, core.Probe().Votes())
		}
		if core.Probe().Votes() && core.State().Ballot != c.mark {
			t.Errorf("it votes with promise %v", core.State().Ballot)
		}
	}
}

// A replaced store that knows of it does not lead, whoever promises.
func TestAReplacedStoreDoesNotLead(t *testing.T) {
	sim := formedCluster(t, 5)
	leader, old := sim.Members[0], sim.Members[2]
	leader.Heartbeat()
	sim.Quiesce()
	if _, err := leader.Core.Replace(3, StoreID{77}); err != nil {
		t.Fatal(err)
	}
	leader.Settle()
	deliverOnly(sim, 1, 3)
	old.SyncAll()
	sim.Net = nil
	leader.Crash(0)
	old.Elect()
	sim.Quiesce()
	if old.Core.Probe().Leads() || old.Core.VoteCount() < 4 {
		t.Errorf("%s", sim.Summary())
	}
}

// Two replacements are replayed after a restart, and a later list is known.
func TestAnOlderReplacementChangesNothing(t *testing.T) {
	c := formedCluster(t, 3).Members[1].Core
	r := c.Record()
	r.At, r.Stores[2] = 10, StoreID{78}
	c.ApplyReplacement(&Entry{Slot: 9, Kind: KindReplace, Payload: EncodeReplacement(3, StoreID{77})})
	if r.At != 10 || r.Stores[2] != (StoreID{78}) {
		t.Errorf("the list is that of slot %d with %x", r.At, r.Stores[2])
	}
	c.ApplyReplacement(&Entry{Slot: 11, Kind: KindReplace, Payload: EncodeReplacement(3, StoreID{79})})
	if r.At != 11 || r.Stores[2] != (StoreID{79}) {
		t.Errorf("the list is that of slot %d with %x", r.At, r.Stores[2])
	}
}

func TestAReplacementWithoutEffectChangesNothing(t *testing.T) {
	membership := MembershipRecord{State: MemberVoter, Incarnation: 1, Stores: [MaxMembers]StoreID{{1}, {2}, {3}}}
	entry := func(s Slot, origin Ballot, kind Kind, payload []byte) Entry {
		return Entry{Slot: s, Ballot: Ballot{9, 1}, Origin: origin, Kind: kind, Payload: payload}
	}
	c := New(Config{Node: 2, List: Founders(3), Store: StoreID{2}}, Recovered{
		Promised:   Ballot{9, 1},
		Commit:     2,
		Membership: AppendMembership(nil, &membership),
		Entries: []Entry{
			entry(1, Ballot{9, 1}, KindLeaderStart, nil),
			entry(2, Ballot{8, 3}, KindReplace, EncodeReplacement(3, StoreID{77})),
		},
	}, 0)
	var out Output
	c.Take(&out)
	if got := c.Membership().Stores; got != membership.Stores {
		t.Errorf("the list is %x", got)
	}
	if ch := out.Chosen[1]; ch.Effective || ch.Kind != KindCommands || ch.Payload != nil {
		t.Errorf("the state machine gets %+v", ch)
	}
}

// A replacement that was not created as one does not know the old store's
// promises either, so it must not vote at once.
func TestAFreshStoreThatReplacesAnotherIsALearner(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, m := sim.Members[0], sim.Members[2]
	m.Crash(0)
	sim.Quiesce()
	m.NewStore(false)
	m.Start()
	sim.Quiesce()
	expectMemberStates(t, sim, "voter voter unformed")
	leader.Heartbeat()
	sim.Quiesce()
	if _, err := leader.Core.Replace(3, m.Store); err != nil {
		t.Fatal(err)
	}
	leader.Settle()
	sim.QuiesceBut(func(p logsim.Packet) bool { return p.From == 2 && p.To == 3 })
	expectMemberStates(t, sim, "voter voter learner")
}
