package consensus_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	. "ticketing/consensus"
)

const soloProcess = 11

// threeStores is the list of a formed cluster.
var threeStores = [MaxMembers]StoreID{{1}, {2}, {3}}

// storedSolo returns a member of three that starts on a store with this record.
func storedSolo(t *testing.T, record MembershipRecord, rec Recovered, change ...func(*Config)) *solo {
	rec.Membership = AppendMembership(nil, &record)
	return newSolo(t, 3, rec, append(change, func(c *Config) { c.Store, c.Seed = StoreID{1}, soloProcess })...)
}

// helloOf returns the hello of a voter that has met the member.
func helloOf(n NodeID, change ...func(*Hello)) *Hello {
	h := &Hello{Node: n, Store: StoreID{byte(n)}, State: MemberVoter, Stores: threeStores,
		Self: LastSeen{Incarnation: 1, Process: 20 + uint64(n)}, KnownProcesses: [MaxMembers]uint64{soloProcess}}
	for _, f := range change {
		f(h)
	}
	return h
}

// meet also checks that the record is on disk, and that the caller is told of a changed hello.
func (s *solo) meet(hellos ...*Hello) *solo {
	s.t.Helper()
	for _, h := range hellos {
		before, _ := s.Hello()
		s.hellos = 0
		err := s.HandleHello(h)
		s.round()
		s.require(err == nil, fmt.Sprint(err))
		s.requireRecordOnDisk()
		after, _ := s.Hello()
		s.require((s.hellos > 0) == (after != before), fmt.Sprint("its hello is to be sent ", s.hellos, " times"))
	}
	return s
}

func (s *solo) requireRecordOnDisk() {
	s.t.Helper()
	var stored []byte
	for _, w := range s.writes {
		if w.Membership != nil {
			stored = w.Membership
		}
	}
	s.require(slices.Equal(stored, AppendMembership(nil, new(s.Membership()))), "the record is not on disk")
}

func voterSolo(t *testing.T, change ...func(*Config)) *solo {
	return storedSolo(t, MembershipRecord{State: MemberVoter, Stores: threeStores}, Recovered{}, change...).meet(helloOf(2), helloOf(3))
}

func withStore3(store byte, at Slot) func(*Hello) {
	return func(h *Hello) { h.Stores[2], h.At = StoreID{store}, at }
}

func TestANewListChangesOnlyWhatIsKnownOfTheReplacedStore(t *testing.T) {
	s := voterSolo(t).win(2, 3)
	s.accepted(3, 1)
	before := s.Membership()
	s.meet(helloOf(2, withStore3(9, 0)))
	s.require(reflect.DeepEqual(s.Membership(), before), "it adopts a list that is not newer")
	s.require(s.HandleHello(helloOf(3, withStore3(3, 5), func(h *Hello) { h.Stores[0] = StoreID{9} })) != nil &&
		s.Membership().Stores == threeStores, "it adopts a list that does not have its own store")
	s.meet(helloOf(3, func(h *Hello) {
		h.Self, h.History[0], h.KnownProcesses[0] = LastSeen{Incarnation: 2, Process: 99, Last: 1}, 23, 0
	}))
	s.meet(helloOf(2, withStore3(9, 5)))
	own, _ := s.Hello()
	s.require(own.KnownProcesses == [MaxMembers]uint64{1: 22}, "it still names a process of the old store")
	want := before
	want.Stores[2], want.At, want.LastSeen[2] = StoreID{9}, 5, LastSeen{}
	s.require(reflect.DeepEqual(s.Membership(), want) && s.AcceptsFrom(helloOf(2)) && !s.Admitted(helloOf(3)), fmt.Sprint("the record is ", s.Membership().LastSeen))
	s.require(s.follower(2).Alive && s.follower(3) == Follower{} && s.Progress(3).Next() == 2, "it takes the new store for the old one")
	s.meet(helloOf(2, withStore3(8, 4)))
	s.require(reflect.DeepEqual(s.Membership(), want), "it adopts an older list")
	first := helloOf(3, withStore3(7, 6), func(h *Hello) { h.Store = StoreID{7} })
	s.require(s.meet(first).AcceptsFrom(first), "the new store is not admitted with the list that it brings")
}

func TestAHelloCostsAWriteOnlyIfItHasNews(t *testing.T) {
	s := voterSolo(t)
	writes := len(s.writes)
	s.meet(helloOf(2))
	s.require(len(s.writes) == writes, "the same hello is recorded again")
	unformed := storedSolo(t, MembershipRecord{State: MemberUnformed}, Recovered{})
	unformed.meet(helloOf(2, func(h *Hello) { h.State = MemberUnformed }))
	s.require(len(unformed.writes) == 1, "a hello is recorded before the cluster is formed")
	further := helloOf(2, func(h *Hello) { h.Self.Last = 5 })
	s.require(s.meet(further).Membership().LastSeen[1] == further.Self, "progress is not recorded")
}

func TestAMemberTellsOfItsProgressOnceInAnInterval(t *testing.T) {
	s := voterSolo(t)
	s.hellos = 0
	told := func() bool { return s.hellos > 0 }
	s.hear(0)
	s.changesAfter(HelloInterval, "the next hello", told)
	s.hellos = 0
	s.passWith(3*HelloInterval, func() { s.hear(0) })
	s.require(!told(), "a hello without news")
}

func TestAClusterFormsInTwoSteps(t *testing.T) {
	fresh := func(h *Hello) { h.State, h.Stores = MemberUnformed, [MaxMembers]StoreID{} }
	recorded := func(h *Hello) { h.State = MemberUnformed }
	learner := func(h *Hello) { fresh(h); h.State = MemberLearner }
	another := func(h *Hello) { recorded(h); h.Stores[2] = StoreID{9} }
	for i, tc := range []struct {
		hellos []*Hello
		formed bool
		state  MemberState
	}{
		{[]*Hello{helloOf(2, fresh)}, false, MemberUnformed},
		{[]*Hello{helloOf(2, fresh), helloOf(3, learner)}, false, MemberUnformed},
		{[]*Hello{helloOf(2, another), helloOf(3, fresh)}, false, MemberUnformed},
		{[]*Hello{helloOf(2, recorded), helloOf(3, fresh)}, true, MemberUnformed},
		{[]*Hello{helloOf(2, fresh), helloOf(3, fresh), helloOf(2, recorded)}, true, MemberUnformed},
		{[]*Hello{helloOf(2, fresh), helloOf(3, fresh), helloOf(2, another), helloOf(3, recorded)}, true, MemberUnformed},
		{[]*Hello{helloOf(2, fresh), helloOf(3, fresh), helloOf(2, recorded), helloOf(3, recorded)}, true, MemberVoter},
		{[]*Hello{helloOf(2, fresh), helloOf(3, fresh), helloOf(3)}, true, MemberVoter},
		{[]*Hello{helloOf(2, fresh), helloOf(3, fresh), helloOf(2, withStore3(9, 5))}, true, MemberVoter},
		{[]*Hello{helloOf(2, withStore3(9, 5))}, true, MemberLearner},
	} {
		r := storedSolo(t, MembershipRecord{State: MemberUnformed}, Recovered{}).meet(tc.hellos...).Membership()
		if r.Formed() != tc.formed || r.State != tc.state {
			t.Errorf("case %d: %v with the list %x", i, r.State, r.Stores)
		}
	}
	s := storedSolo(t, MembershipRecord{State: MemberUnformed}, Recovered{})
	s.require(strings.Contains(fmt.Sprint(s.HandleHello(helloOf(2))), "stale copy"), "a store from before the cluster was formed is accepted")
}

func TestWhatEachStateOfAStoreAnswers(t *testing.T) {
	for _, tc := range []struct {
		record            MembershipRecord
		follows, promises bool
	}{
		{MembershipRecord{State: MemberUnformed, Stores: threeStores}, false, false},
		{MembershipRecord{State: MemberLearner}, false, false},
		{MembershipRecord{State: MemberLearner, Stores: threeStores}, true, false},
		{MembershipRecord{State: MemberVoter, Stores: threeStores}, true, true},
		{MembershipRecord{State: MemberVoter, Stores: [MaxMembers]StoreID{{9}, {2}, {3}}}, false, false},
	} {
		s := storedSolo(t, tc.record, Recovered{})
		s.pass(3 * soloTimeout)
		s.require(len(s.take(MsgPreVote)) > 0 == tc.promises && s.is(RoleLearner) != tc.promises, "exactly a voter stands for election")
		s.get(2, Ping(2))
		s.require(len(s.take(MsgPreVoteAnswer)) == 1, "a ping has no answer, or two")
		s.get(2, Message{Type: MsgPrepare, Ballot: theirs, Slot: 1})
		s.hear(0)
		s.require(len(s.take(MsgPromise)) > 0 == tc.promises && len(s.take(MsgHeartbeatResponse)) > 0 == tc.follows, fmt.Sprint("as a ", tc.record.State))
	}
}

func TestProbationLastsATimeoutFromTheFirstHello(t *testing.T) {
	record := MembershipRecord{State: MemberVoter, Stores: threeStores}
	s := storedSolo(t, record, Recovered{}).meet(helloOf(2))
	s.require(s.out.Wake == s.now+soloTimeout, "it does not wake at the end")
	s.changesAfter(soloTimeout, "the end", func() bool { return !s.OnProbation() })
	s.require(s.out.Wake > s.now, "it goes on waking")

	// The first write takes long.
	cfg := s.Config()
	s = &solo{Core: New(cfg, Recovered{Membership: AppendMembership(nil, &record)}, soloStart), t: t, now: soloStart, hung: true}
	s.pass(3 * soloTimeout)
	_, hasHello := s.Hello()
	s.require(!hasHello && s.hellos == 0 && s.OnProbation() && s.out.Wake > s.now, "before its record is durable")
	s.hung = false
	s.round()
	s.changesAfter(soloTimeout, "the end", func() bool { return !s.OnProbation() })
	s.require(len(s.take(MsgPreVote)) == 0 && s.out.Wake < s.now+soloTimeout, "it does not stand within a timeout of the end")
}

func TestAProcessThatIsRejectedAsStaleSeemsDownUntilThatMemberAcceptsIt(t *testing.T) {
	for _, by := range []NodeID{2, 3} {
		s := storedSolo(t, MembershipRecord{State: MemberVoter, Stores: threeStores}, Recovered{})
		s.pass(2 * soloTimeout)
		s.RejectedBy(by, "stale copy of the store")
		s.sent = nil
		s.meet(helloOf(5-by)).get(5-by, Ping(5-by))
		s.pass(3 * soloTimeout)
		s.require(s.RejectedAsStale() == by && s.is(RoleFollower) && len(s.sent) == 0, "it takes part")
		s.require(s.meet(helloOf(by)).RejectedAsStale() == 0 && !s.OnProbation(), "it stays out")
	}
}

func TestANewcomerIsACopyOnceItsMemberHasAnsweredTwice(t *testing.T) {
	s := voterSolo(t)
	newcomer := helloOf(2, func(h *Hello) {
		h.Self, h.History[0], h.KnownProcesses = LastSeen{Incarnation: 2, Process: 99}, 22, [MaxMembers]uint64{}
	})
	pinged := func() bool { return len(s.take(MsgPreVote)) == 1 }
	answer := func() []Copy {
		s.get(2, Message{Type: MsgPreVoteAnswer, Ballot: Ballot{Node: 1}})
		return s.out.Copies
	}
	s.require(answer() == nil && !pinged(), "an answer without a newcomer has an effect")
	s.require(!s.meet(newcomer).Admitted(newcomer) && pinged(), "the member is not pinged")
	s.meet(helloOf(2))
	s.require(answer() == nil && pinged(), "one answer is enough")
	s.require(slices.Equal(answer(), []Copy{{Node: 2, Process: 99}}) && !pinged(), "two answers are not")
	s.require(slices.Concat(answer(), answer()) == nil && !pinged(), "the copy is not forgotten")

	s.meet(newcomer)
	newcomer.KnownProcesses[0] = soloProcess
	s.require(s.meet(newcomer).AcceptsFrom(newcomer) && slices.Concat(answer(), answer()) == nil, "an admitted process is still a newcomer")
}

func TestARejectionHasTheFactsThatTheOperatorNeeds(t *testing.T) {
	for want, change := range map[string]func(*Hello){
		"restarted 300 times":                    func(h *Hello) { h.Self.Incarnation += 300 },
		fmt.Sprintf("(expected %x)", StoreID{2}): func(h *Hello) { h.Store = StoreID{9} },
	} {
		if err := voterSolo(t).HandleHello(helloOf(2, change)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestALeaderRecordsWhatEachFollowerHasAcknowledged(t *testing.T) {
	s := voterSolo(t, func(c *Config) { c.SnapshotBytes = 1 << 20 }).win(2, 3)
	s.choose(3, 0)
	s.accepted(2, 2) // overtaken
	s.answer(3, 4)   // which need not be on its disk
	s.accepted(3, 1)
	s.snapshot(1)
	s.requireRecordOnDisk()
	seen := s.Membership().LastSeen
	s.require(seen[0].Last == 0 && seen[1].Last == 4 && seen[2].Last == 1, fmt.Sprint("it records ", seen))
}

func TestALearnerVotesOnlyUnderABallotAboveAllPromisesOfTheOthers(t *testing.T) {
	promising := func(round uint64) func(*Hello) {
		return func(h *Hello) { h.Self.Promised = Ballot{Round: round, Node: 2} }
	}
	for _, rounds := range [][2]uint64{{4, 3}, {3, 4}, {5, 3}, {3, 5}} {
		s := storedSolo(t, MembershipRecord{State: MemberLearner, Stores: threeStores}, Recovered{})
		s.require(s.meet(helloOf(2, promising(rounds[0]))).Membership().MinBallot == Ballot{}, "it does not wait for all")
		highest := Ballot{Round: max(rounds[0], rounds[1]), Node: 2}
		s.meet(helloOf(3, promising(rounds[1])), helloOf(3, promising(9)))
		s.require(s.Membership().MinBallot == highest, "not the highest of the first promises")
		s.download(offered)
		s.requireRecordOnDisk()
		if r := s.Membership(); highest == theirs {
			s.require(r.State == MemberLearner, "it votes under a ballot that the old store may have promised")
		} else {
			s.require(r.State == MemberVoter && r.MinBallot == Ballot{} && s.State().Ballot == theirs, "it does not vote, or has not promised")
		}
	}
	s := voterSolo(t).meet(helloOf(2, promising(4)))
	s.require(s.Membership().MinBallot == Ballot{}, "a voter has a minimum")
}

func TestALeaderBeginsANewTermOnlyForALearnerThatIsReadyAndNeedsOne(t *testing.T) {
	own := Ballot{Round: 1, Node: 1}
	for _, tc := range []struct {
		m    Message
		want bool
	}{
		{Message{Learner: true, Promised: own, Slot: 2}, true},
		{Message{Learner: true, Promised: own, Slot: 1}, false},
		{Message{Learner: true, Promised: Ballot{Node: 2}, Slot: 2}, false},
		{Message{Learner: true, Slot: 2}, false},
		{Message{Promised: own, Slot: 2}, false},
	} {
		s := voterSolo(t).win(2)
		s.choose(MaxInflight+1, 0)
		tc.m.Type, tc.m.Ballot = MsgHeartbeatResponse, own
		s.get(3, tc.m)
		s.require(s.is(RoleCandidate) == tc.want, fmt.Sprintf("after %+v", tc.m))
	}
}

func TestAReplacementNeedsAMajorityWithoutTheOldStoreAndComesAlone(t *testing.T) {
	s := voterSolo(t).win(2)
	expect := func(n NodeID, store byte, want string) {
		t.Helper()
		err := s.CheckReplace(n, StoreID{store})
		s.require(strings.Contains(fmt.Sprint(err), want), fmt.Sprintf("node %d, store %d: got %v, want %q", n, store, err, want))
	}
	expect(0, 9, "no node 0")
	expect(4, 9, "no node 4")
	expect(3, 0, "no node 3")
	expect(1, 9, "leader's store")
	expect(3, 2, "belongs to node 2")
	expect(2, 9, "not enough")
	expect(3, 9, "<nil>")
	slot, _ := s.Replace(3, StoreID{9})
	expect(3, 8, "another store")
	s.round()
	s.accepted(2, slot)
	s.requireRecordOnDisk()
	s.require(s.Membership().At == slot, "the replacement's slot is not recorded")
	expect(3, 8, "<nil>")
	s.get(3, Message{Type: MsgHeartbeatResponse, Ballot: s.State().Ballot, Learner: true, Sent: s.now})
	expect(2, 8, "not enough")
}

// Wherever the replacement is in the log, from the moment that the leader has it.
func TestAReplacedStoreCountsForNoMajority(t *testing.T) {
	replacement := Entry{Slot: 2, Ballot: theirs, Origin: theirs, Kind: KindReplace, Payload: EncodeReplacement(3, StoreID{9})}
	record := MembershipRecord{State: MemberVoter, Stores: threeStores}
	recovered := Recovered{Promised: theirs, Entries: append(theirEntries(1, 1, 0), replacement)}
	inherited := storedSolo(t, record, recovered).meet(helloOf(2), helloOf(3)).win(2, 3)
	own := voterSolo(t).win(2, 3)
	own.hung = true
	own.accepted(3, 1) // so that its vote has counted before
	own.Replace(3, StoreID{9})
	own.hung = false
	own.round()
	own.accepted(2, 1)
	for _, s := range []*solo{inherited, own} {
		last := s.State().Last
		s.accepted(3, last)
		s.require(s.State().Commit < 2, "its vote counts")
		s.passWith(soloTimeout, func() { s.answer(3, last) })
		s.require(!s.Leading(), "its answers keep the leader")
	}
}

// Only replacements that are not applied yet take a store's vote away.
func TestAppliedAndPendingReplacementsAreToldApart(t *testing.T) {
	replace := func(slot Slot, store byte) Entry {
		return Entry{Slot: slot, Ballot: theirs, Origin: theirs, Kind: KindReplace, Payload: EncodeReplacement(3, StoreID{store})}
	}
	recovered := Recovered{Promised: theirs, Entries: append(theirEntries(1, 1, 0), replace(2, 8), replace(3, 9))}
	s := storedSolo(t, MembershipRecord{State: MemberVoter, Stores: threeStores}, recovered).meet(helloOf(2), helloOf(3)).win(2)
	s.accepted(2, 2)
	s.require(strings.Contains(fmt.Sprint(s.CheckReplace(3, StoreID{7})), "another store"), "the second replacement is forgotten")
	s.accepted(2, 3)
	s.require(s.CheckReplace(3, StoreID{7}) == nil, "an applied replacement is still pending")
	s.TransferLeadership()
	s.require(s.CheckReplace(3, StoreID{7}) != nil, "a leader that proposes nothing takes a replacement")
}

func TestARestartedMemberReportsTheLogThatItHas(t *testing.T) {
	record := MembershipRecord{State: MemberVoter, Stores: threeStores}
	rec := Recovered{Promised: theirs, Entries: theirEntries(1, 3, 0), Membership: AppendMembership(nil, &record)}
	c := New(voterSolo(t).Config(), rec, soloStart)
	if h, _ := c.Hello(); h.Self.Last != 3 || h.Self.Promised != theirs || c.Syncing() {
		t.Errorf("%+v, syncing: %t", h.Self, c.Syncing())
	}
}
