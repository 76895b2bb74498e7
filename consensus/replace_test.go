package consensus

import (
	"testing"
)

// replaceStore3 destroys the disk of member 3, replaces its store, and runs until
// the leader has applied the replacement.
func replaceStore3(t *testing.T, sim *simulation) *member {
	t.Helper()
	m := sim.members[2]
	m.crash(0)
	sim.quiesce()
	m.newStore(true)
	m.start()
	sim.quiesce()
	expectMemberStates(t, sim, "voter voter learner")
	leader := sim.members[0]
	leader.heartbeat()
	sim.quiesce()
	if _, err := leader.core.Replace(3, m.store); err != nil {
		t.Fatal(err)
	}
	leader.settle()
	return m
}

func TestAReplacedStoreVotesOnceItHasCaughtUp(t *testing.T) {
	sim := formedCluster(t, 3)
	for range 3 {
		sim.members[0].propose()
		sim.quiesce()
	}
	before := sim.members[0].core.promised
	m := replaceStore3(t, sim)
	// The new store connects again; its learner's acknowledgement counts for
	// nothing.
	sim.quiesce()
	m.crash(0)
	m.start()
	sim.quiesce()
	sim.members[0].heartbeat()
	sim.quiesce()
	if m.core.Membership().MinBallot == (Ballot{}) && m.core.isLearner() {
		t.Fatalf("the learner knows no floor: %s", sim.summary())
	}
	sim.members[0].heartbeat()
	sim.quiesce()
	sim.members[0].heartbeat()
	sim.quiesce()
	expectMemberStates(t, sim, "voter voter voter")
	if leader := sim.members[0].core; !before.Less(leader.promised) || !leader.Leading() {
		t.Errorf("the leader's ballot was %v: %s", before, sim.summary())
	}
	if m.core.promised.Less(sim.members[0].core.promised) {
		t.Errorf("the new voter has promised %v", m.core.promised)
	}
	// Now it is one of a majority.
	sim.members[1].crash(0)
	sim.members[0].propose()
	sim.quiesce()
	if leader := sim.members[0].core; leader.commit != leader.log.last() {
		t.Errorf("nothing is chosen with the new voter: %s", sim.summary())
	}
}

func TestALearnerCountsForNothing(t *testing.T) {
	sim := formedCluster(t, 3)
	m := replaceStore3(t, sim)
	sim.quiesceBut(func(p packet) bool { return p.from == 2 && p.to == 3 })
	sim.members[1].crash(0) // so the learner never hears what it has promised
	m.endProbation()
	leader := sim.members[0]
	commit := leader.core.commit
	for range 3 {
		leader.propose()
		leader.heartbeat()
		sim.quiesce()
	}
	expectMemberState(t, m, MemberLearner)
	if floor := m.core.Membership().MinBallot; floor != (Ballot{}) {
		t.Errorf("the floor is %v, and one member was never heard", floor)
	}
	if leader.core.commit != commit {
		t.Errorf("slot %d is chosen by a leader and a learner", leader.core.commit)
	}
	if last := leader.core.log.last(); m.core.log.last() != last {
		t.Errorf("the learner has slot %d of %d", m.core.log.last(), last)
	}
	// Nor does it promise, or stand for election.
	m.core.preVote()
	m.settle()
	promised := m.core.promised
	m.core.Step(2, &Message{Type: MsgPrepare, Ballot: Ballot{99, 2}, Slot: 1})
	m.core.Step(2, &Message{Type: MsgPreVote, Ballot: Ballot{99, 2}})
	sim.net = nil
	m.settle()
	m.syncAll()
	if len(sim.net) != 0 || m.core.promised != promised {
		t.Errorf("a learner answers %+v and has promised %v", sim.net, m.core.promised)
	}
}

// From the moment that the replacement is in the leader's log the old store does
// not count for it, chosen or not.
func TestTheOldStoreCountsNoLonger(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, old := sim.members[0], sim.members[2]
	leader.heartbeat()
	sim.quiesce()
	if _, err := leader.core.Replace(3, StoreID{77}); err != nil {
		t.Fatal(err)
	}
	leader.settle()
	commit := leader.core.commit
	sim.quiesceWithout(2)
	if leader.core.commit != commit {
		t.Errorf("the old store has chosen slot %d", leader.core.commit)
	}
	leader.heartbeat()
	sim.quiesce()
	if leader.core.commit == commit {
		t.Error("the replacement is not chosen with the other member")
	}
	if old.hello == nil || leader.core.AcceptsFrom(old.hello) {
		t.Error("the old store is heard after it was replaced")
	}
}

// A candidate that finds a replacement in what it recovers does not count the
// promise of the store that is replaced.
func TestAReplacedStoresPromiseDoesNotCount(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, candidate, old := sim.members[0], sim.members[1], sim.members[2]
	leader.heartbeat()
	sim.quiesce()
	if _, err := leader.core.Replace(3, StoreID{77}); err != nil {
		t.Fatal(err)
	}
	leader.settle()
	sim.deliverOnly(1, 2)
	candidate.syncAll()
	sim.net = nil
	leader.crash(0)
	candidate.elect()
	sim.quiesce()
	if candidate.core.role == RoleLeader || old.core.role == RoleLeader {
		t.Errorf("%s", sim.summary())
	}
	if !candidate.core.election.votes.has(3) {
		t.Error("the old store did promise, it should not have counted")
	}
}

// deliverOnly delivers what is under way from one member to another.
func (sim *simulation) deliverOnly(from, to NodeID) {
	net := sim.net
	sim.net = nil
	for _, p := range net {
		if p.from == from && p.to == to {
			sim.deliver(p)
		}
	}
}

func TestInvalidReplacementsAreRefused(t *testing.T) {
	sim := formedCluster(t, 3)
	leader := sim.members[0]
	leader.heartbeat()
	sim.quiesce()
	for name, c := range map[string]struct {
		n     NodeID
		store StoreID
	}{
		"the leader itself":    {1, StoreID{77}},
		"no member":            {4, StoreID{77}},
		"no store":             {3, StoreID{}},
		"a store on the list":  {3, sim.members[1].store},
		"a store of the place": {3, sim.members[2].store},
	} {
		if s, err := leader.core.Replace(c.n, c.store); err == nil {
			t.Errorf("%s: proposed in slot %d", name, s)
		}
	}
	if s, err := sim.members[1].core.Replace(3, StoreID{77}); err == nil {
		t.Errorf("a follower proposes in slot %d", s)
	}
	if _, err := leader.core.Replace(3, StoreID{77}); err != nil {
		t.Fatal(err)
	}
	leader.settle()
	if s, err := leader.core.Replace(2, StoreID{78}); err == nil {
		t.Errorf("a second one at the same time, in slot %d", s)
	}
	sim.quiesce()
	// 3 is a store that no member has ever seen: 1 and 2 are all that is left.
	if s, err := leader.core.Replace(2, StoreID{78}); err == nil {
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
		membership := MembershipRecord{State: MemberLearner, MinBallot: c.floor, Stores: [maxMembers]StoreID{{1}, {2}, {3}}}
		core := New(Config{Node: 2, List: Founders(3), Store: StoreID{2}}, Recovered{
			Promised:   Ballot{4, 1},
			Commit:     1,
			Membership: AppendMembership(nil, &membership),
			Entries:    []Entry{{Slot: 1, Ballot: c.mark, Origin: c.mark, Kind: KindLeaderStart}},
		}, 0)
		var out Output
		core.Take(&out)
		if core.votes() != c.votes {
			t.Errorf("floor %v, LeaderStart of %v applied: votes is %v", c.floor, c.mark, core.votes())
		}
		if core.votes() && core.promised != c.mark {
			t.Errorf("it votes with promise %v", core.promised)
		}
	}
}

// A replaced store that knows of it does not lead, whoever promises.
func TestAReplacedStoreDoesNotLead(t *testing.T) {
	sim := formedCluster(t, 5)
	leader, old := sim.members[0], sim.members[2]
	leader.heartbeat()
	sim.quiesce()
	if _, err := leader.core.Replace(3, StoreID{77}); err != nil {
		t.Fatal(err)
	}
	leader.settle()
	sim.deliverOnly(1, 3)
	old.syncAll()
	sim.net = nil
	leader.crash(0)
	old.elect()
	sim.quiesce()
	if old.core.role == RoleLeader || old.core.election.votes.count() < 4 {
		t.Errorf("%s", sim.summary())
	}
}

// Two replacements are replayed after a restart, and a later list is known.
func TestAnOlderReplacementChangesNothing(t *testing.T) {
	c := formedCluster(t, 3).members[1].core
	r := &c.membership.record
	r.At, r.Stores[2] = 10, StoreID{78}
	c.applyReplacement(&Entry{Slot: 9, Kind: KindReplace, Payload: encodeReplacement(3, StoreID{77})})
	if r.At != 10 || r.Stores[2] != (StoreID{78}) {
		t.Errorf("the list is that of slot %d with %x", r.At, r.Stores[2])
	}
	c.applyReplacement(&Entry{Slot: 11, Kind: KindReplace, Payload: encodeReplacement(3, StoreID{79})})
	if r.At != 11 || r.Stores[2] != (StoreID{79}) {
		t.Errorf("the list is that of slot %d with %x", r.At, r.Stores[2])
	}
}

func TestAReplacementWithoutEffectChangesNothing(t *testing.T) {
	membership := MembershipRecord{State: MemberVoter, Incarnation: 1, Stores: [maxMembers]StoreID{{1}, {2}, {3}}}
	entry := func(s Slot, origin Ballot, kind Kind, payload []byte) Entry {
		return Entry{Slot: s, Ballot: Ballot{9, 1}, Origin: origin, Kind: kind, Payload: payload}
	}
	c := New(Config{Node: 2, List: Founders(3), Store: StoreID{2}}, Recovered{
		Promised:   Ballot{9, 1},
		Commit:     2,
		Membership: AppendMembership(nil, &membership),
		Entries: []Entry{
			entry(1, Ballot{9, 1}, KindLeaderStart, nil),
			entry(2, Ballot{8, 3}, KindReplace, encodeReplacement(3, StoreID{77})),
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
	leader, m := sim.members[0], sim.members[2]
	m.crash(0)
	sim.quiesce()
	m.newStore(false)
	m.start()
	sim.quiesce()
	expectMemberStates(t, sim, "voter voter unformed")
	leader.heartbeat()
	sim.quiesce()
	if _, err := leader.core.Replace(3, m.store); err != nil {
		t.Fatal(err)
	}
	leader.settle()
	sim.quiesceBut(func(p packet) bool { return p.from == 2 && p.to == 3 })
	expectMemberStates(t, sim, "voter voter learner")
}
