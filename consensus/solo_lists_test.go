package consensus_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	. "ticketing/consensus"
)

// A listed solo starts from a snapshot at snapshotSlot, which has the list of listSlot.
const listSlot, snapshotSlot Slot = 5, 10

// listAt returns a list such as "123+4", whose learners follow the plus. A digit is the number of
// a store, and also that of its member, except that stores 8 and 9 take over the numbers 2 and 3.
func listAt(slot Slot, text string) MemberList {
	l, voter := MemberList{Cluster: ClusterID{7}, Slot: slot}, true
	for _, c := range []byte(text) {
		if c == '+' {
			voter = false
			continue
		}
		l.Members = append(l.Members, Member{Node: numberOf(c - '0'), Store: StoreID{c - '0'}, Voter: voter})
	}
	slices.SortFunc(l.Members, func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
	return l
}

func numberOf(store byte) NodeID {
	if store > MaxMembers {
		return NodeID(store - 6)
	}
	return NodeID(store)
}

// helloWith returns the hello of a store that has applied l, and has met the member.
func helloWith(store byte, l MemberList, done Slot) *Hello {
	return helloOf(numberOf(store), func(h *Hello) {
		h.Store, h.Newest, h.Applied, h.Done = StoreID{store}, l.Pack(), l.Slot, done
	})
}

// unmet makes h the hello of a process that has not dialled the member.
func unmet(h *Hello) *Hello {
	h.KnownProcesses = [MaxMembers]uint64{}
	return h
}

// listedSolo returns a follower whose list is done, and which has met all its members.
func listedSolo(t *testing.T, text string) *solo {
	l, rec := listAt(listSlot, text), compactedAt(snapshotSlot)
	rec.Snapshot.List = l.Pack()
	record := MembershipRecord{State: MemberLearner, Stores: threeStores, List: l, Newest: l, Done: listSlot}
	if l.Members[0].Voter {
		record.State = MemberVoter
	}
	s := storedSolo(t, record, rec)
	for _, m := range l.Members[1:] {
		s.meet(helloWith(m.Store[0], l, listSlot))
	}
	return s
}

// listedLeader returns a leader whose followers have all that it has.
func listedLeader(t *testing.T, text string) *solo {
	s := listedSolo(t, text)
	var others []NodeID
	for _, m := range s.Contacts() {
		others = append(others, m.Node)
	}
	s.win(others...)
	for _, n := range others {
		s.accepted(n, snapshotSlot+1)
	}
	s.pass(1) // or their promises would count as answers of this instant
	return s
}

// synced makes h the hello of a store that has the member's whole log on its disk.
func (s *solo) synced(h *Hello) *Hello {
	h.Self.Last = s.State().Last
	return h
}

// receiveList delivers the first entry of a new term of member 2.
func (s *solo) receiveList(text string, chosen bool) MemberList {
	state := s.State()
	l, b := listAt(state.Last+1, text), Ballot{Round: state.Ballot.Round + 1, Node: 2}
	m := Message{Type: MsgAccept, Ballot: b, Slot: state.Last,
		Entries: []Entry{{Slot: l.Slot, Ballot: b, Origin: b, Kind: KindLeaderStartWithList, Payload: AppendMemberList(nil, l)}}}
	if chosen {
		m.Commit = l.Slot
	}
	s.get(2, m)
	return l
}

func (s *solo) requireContacts(stores, when string) {
	s.t.Helper()
	got := ""
	for _, m := range s.Contacts() {
		got += fmt.Sprint(m.Store[0])
	}
	s.require(got == stores, fmt.Sprintf("%s its contacts have the stores %q, want %q", when, got, stores))
}

func (s *solo) requireError(err error, want string) {
	s.t.Helper()
	s.require(strings.Contains(fmt.Sprint(err), want), fmt.Sprintf("got %v, want %q", err, want))
}

func (s *solo) requireChange(phase ChangePhase, wanted []Member) {
	s.t.Helper()
	got := s.ChangeState()
	s.require(got.Phase == phase && slices.Equal(got.Wanted, wanted), fmt.Sprintf("the change is %+v, want phase %d", got, phase))
}

func TestTheVotersThatStayAreAMajorityOfTheOldListOrOfTheNew(t *testing.T) {
	for _, tc := range []struct{ from, to, want string }{
		{"123+45", "145+23", "only 1 of the voters"},
		{"12+3", "13+2", "only 1 of the voters"},
		{"1234+56", "1256+34", "only 2 of the voters"},
		{"1234+56", "125+34", "<nil>"},
		{"123+45", "1245+3", "<nil>"},
		{"12345", "1", "<nil>"},
		{"1+23", "123", "<nil>"},
		{"123", "23+1", "must stay a voter"},
		{"123", "1+234", "3 learners"},
	} {
		s := listedSolo(t, tc.from)
		s.requireError(s.CheckChange(listAt(0, tc.to).Members), tc.want)
	}
	s := newSolo(t, 1, Recovered{})
	s.requireError(s.CheckChange(listAt(0, "1").Members), "standalone")
}

func TestAChangeGoesThroughItsPhasesAndExcludesAnother(t *testing.T) {
	s, wanted := listedLeader(t, "123"), listAt(snapshotSlot+2, "12+4")
	expect := func(phase ChangePhase) {
		t.Helper()
		s.requireChange(phase, wanted.Members)
		s.requireError(s.Change(listAt(0, "12").Members, nil), "another change")
	}
	heartbeat := s.sends(MsgHeartbeat)
	s.requireError(s.Change(wanted.Members, nil), "<nil>")
	s.round()
	s.require(heartbeat(), "the voters are not asked at once")
	s.get(2, Message{Type: MsgHeartbeatResponse, Ballot: s.State().Ballot, Slot: snapshotSlot + 1, Sent: s.now - 1})
	s.answer(3, snapshotSlot+1)
	s.require(s.is(RoleLeader), "an earlier answer counts, or that of a member that is to leave")
	expect(ChangeChecking)
	s.answer(2, snapshotSlot+1)
	s.require(s.is(RoleCandidate) && !heartbeat(), "phase one does not begin, or heartbeats go on")
	s.promisedBy(2)
	expect(ChangePending)
	s.requireContacts("234", "while the list is pending")
	s.accepted(2, wanted.Slot)
	expect(ChangeSpreading)
	s.requireContacts("234", "while the list spreads")
	s.meet(helloWith(4, wanted, listSlot))
	expect(ChangeSpreading)
	s.meet(s.synced(helloWith(2, wanted, listSlot)))
	s.requireChange(ChangeNone, nil)
	s.requireContacts("24", "once the change is done")
}

// promisedBy completes the phase one that the member has begun by itself.
func (s *solo) promisedBy(n NodeID) {
	prepare := s.take(MsgPrepare)[0].Message
	s.get(n, Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: prepare.Slot, Last: prepare.Slot - 1, Sent: prepare.Sent})
}

func TestAChangeIsGivenUpAfterATimeoutAndNamesTheSilentVoters(t *testing.T) {
	s := listedLeader(t, "123+7")
	s.requireError(s.Change(listAt(0, "1237").Members, nil), "<nil>")
	s.round()
	s.passWith(soloTimeout-1, func() { s.answer(2, snapshotSlot+1) })
	s.require(s.ChangeState().Err == nil, "it is given up too early")
	s.pass(1)
	s.requireError(s.ChangeState().Err, "needs 3 of the 4 voters afterwards, and the nodes [3 7] do not")
	s.requireChange(ChangeNone, nil)
	s.requireError(s.Change(s.List().Members, nil), "<nil>")
	s.requireError(s.ChangeState().Err, "<nil>")
}

func TestAChangeAndATransferExcludeEachOther(t *testing.T) {
	wanted := listAt(0, "12").Members
	s := listedSolo(t, "123")
	s.requireError(s.Change(wanted, nil), "does not lead")
	s.requireError(s.TransferTo(2), "does not lead")
	s.Probe().TimeOut()
	s.requireError(s.ChangeState().Err, "<nil>")

	s = listedLeader(t, "123")
	s.TransferLeadership()
	s.requireError(s.Change(wanted, nil), "being transferred")

	s = listedLeader(t, "123")
	s.requireError(s.Change(wanted, nil), "<nil>")
	s.round()
	s.TransferLeadership()
	s.answer(2, snapshotSlot+1)
	s.pass(1)
	s.require(s.is(RoleLeader), "a change begins during a transfer")
	s.AbandonTransfer()
	heartbeat := s.sends(MsgHeartbeat)
	s.round()
	s.require(s.is(RoleLeader) && heartbeat(), "it goes by an answer from before the transfer ended")
	s.answer(2, snapshotSlot+1)
	s.require(s.is(RoleCandidate), "the change does not go on")
	s.Probe().TimeOut()
	s.require(errors.Is(s.ChangeState().Err, ErrTryAgain), "a change outlasts its phase one")
}

func TestAFollowerHasCaughtUpWhileItLacksOnlyWhatMayBeInFlight(t *testing.T) {
	s := listedLeader(t, "123")
	s.choose(MaxInflight, 0)
	s.require(s.follower(3).CaughtUp, "it has not at the limit")
	s.choose(1, 0)
	s.answer(3, s.State().Last)
	s.require(!s.follower(3).CaughtUp, "entries count that are only in its memory")
	s.requireError(s.TransferTo(3), "has not caught up")
	s.requireError(s.Change(listAt(0, "13").Members, nil), "<nil>")
	s.round()
	s.answer(3, s.State().Last)
	s.require(s.is(RoleLeader), "a change counts on it")
}

func TestASilentSuccessorIsWorthAnotherTryOnlyEarlyInATerm(t *testing.T) {
	s := listedSolo(t, "123").win(2)
	s.passWith(soloTimeout-1, func() { s.answer(2, snapshotSlot) })
	s.require(errors.Is(s.TransferTo(3), ErrTryAgain), "it is refused for good too early")
	s.pass(1)
	err := s.TransferTo(3)
	s.require(err != nil && !errors.Is(err, ErrTryAgain), "it is not refused for good")
}

func TestATransferAsksOnlyTheWantedVoterUntilAnyWillDo(t *testing.T) {
	s := listedLeader(t, "1237+4")
	asked := func() (to []NodeID) {
		s.passWith(soloTimeout/2, func() {
			for _, m := range s.Contacts() {
				s.answer(m.Node, snapshotSlot+1)
			}
		})
		for _, send := range s.take(MsgTransferLeadership) {
			to = append(to, send.To)
		}
		return to
	}
	heartbeat := s.sends(MsgHeartbeat)
	s.requireError(s.TransferTo(3), "<nil>")
	s.round()
	s.require(heartbeat() && slices.Equal(asked(), []NodeID{3, 3}), "it does not ask the wanted voter, or not only")
	s.TransferLeadership()
	s.require(slices.Equal(append(asked(), asked()...), []NodeID{7, 2}), "it does not ask the voters in turn")
	s.changesAfter(soloTimeout/2, "the end of the transfer", func() bool { return !s.TransferringLeadership() })
}

func TestAPromotedLearnerIsAskedToLeadOnlyOnceItKnows(t *testing.T) {
	s := listedLeader(t, "12")
	h := s.synced(helloWith(2, s.List(), listSlot))
	h.State = MemberLearner
	s.meet(h).TransferLeadership()
	asked := s.sends(MsgTransferLeadership)
	s.round()
	s.require(!asked(), "it is asked too early")
	s.meet(s.synced(helloWith(2, s.List(), listSlot)))
	s.require(asked(), "it is not asked")
}

func TestTheCallerIsToldOfOtherContactsAndOfRetirementOnce(t *testing.T) {
	told := func(s *solo) bool {
		s.Take(&s.out)
		return s.out.Members
	}
	s := listedSolo(t, "123")
	s.requireError(s.HandleHello(helloWith(2, listAt(20, "12"), 20)), "<nil>")
	s.require(!told(s), "it is told although nothing has changed")
	s.Persisted(s.NewestWrite())
	s.requireError(s.HandleHello(helloWith(2, listAt(21, "12+4"), 20)), "<nil>")
	s.require(told(s) && !told(s), "it is not told once of a new contact")

	s.RejectedBy(2, "it has been removed from the cluster")
	s.require(told(s) && len(s.out.Sends) == 0, "it is not told that there are no contacts")
	s.Persisted(s.NewestWrite())
	s.require(told(s) && !told(s) && s.Retired() == Removed, "it is not told once that the retirement is durable")
	s.RejectedBy(2, "the cluster has been recovered without this store")
	s.require(s.Membership().Retired == Removed, "it retires twice")
	s.requireError(s.HandleHello(helloWith(2, s.List(), listSlot)), "its store is removed")
}

func TestARetiredStoreDownloadsAndStandsNoMore(t *testing.T) {
	s := listedSolo(t, "123")
	later := offered
	later.Slot = 100
	s.get(2, Message{Type: MsgSnapshotOffer, Ballot: theirs, Meta: later})
	s.require(s.Downloading(), "the test has not reached its case")
	s.RejectedBy(2, "it has been removed from the cluster")
	s.sent = nil
	s.pass(3 * soloTimeout)
	s.require(!s.Downloading() && len(s.sent) == 0, "it goes on")
}

func TestHearsayOnlyMovesForwardAndRetiresAStoreOnceItsRemovalIsDone(t *testing.T) {
	s := listedSolo(t, "123")
	expect := func(h *Hello, newest, done Slot, retired Retirement) {
		t.Helper()
		h.Applied = listSlot
		writes, before := len(s.writes), s.Membership()
		_ = s.HandleHello(h) // a retired store rejects it
		s.round()
		s.requireRecordOnDisk()
		r := s.Membership()
		s.require(r.Newest.Slot == newest && r.Done == done && s.Retired() == retired, fmt.Sprintf("want %d, %d, %v", newest, done, retired))
		s.require((len(s.writes) > writes) == (newest != before.Newest.Slot || done != before.Done), "it writes without news")
	}
	expect(helloWith(2, listAt(20, "123+4"), 0), 20, listSlot, NotRetired)
	expect(helloWith(2, listAt(20, "123+4"), listSlot), 20, listSlot, NotRetired)
	expect(helloWith(3, listAt(15, "123"), 15), 20, 15, NotRetired)
	expect(helloWith(2, listAt(30, "23"), 20), 30, 20, NotRetired)
	expect(helloWith(2, listAt(30, "23"), 30), 30, 30, Removed)
}

func TestAChangeIsDoneOnceMoreThanHalfOfItsVotersHaveAppliedIt(t *testing.T) {
	s := listedSolo(t, "123+45")
	l := s.receiveList("1234+5", true)
	lagging := helloWith(3, l, listSlot)
	lagging.Applied = listSlot
	s.meet(helloWith(2, l, listSlot), helloWith(5, l, listSlot), lagging)
	s.require(s.Probe().Done() == listSlot, "half are enough, or a learner counts, or one that has only heard of it")
	s.require(s.meet(helloWith(4, l, listSlot)).Probe().Done() == l.Slot, "three of four are not enough")
}

func TestAnIntroductionCountsOnlyWithoutALeaderAndForSomeElections(t *testing.T) {
	s := listedSolo(t, "123")
	introduce := func(store byte, l MemberList, done Slot) { _ = s.HandleHello(unmet(helloWith(store, l, done))) }
	introduce(4, listAt(20, "123+4"), listSlot)
	s.requireContacts("234", "after an introduction")
	introduce(5, listAt(19, "123+5"), listSlot)
	s.requireContacts("234", "after an older one")
	introduce(9, listAt(21, "12+9"), listSlot)
	s.requireContacts("23", "while the replacement is not done")
	introduce(9, listAt(21, "12+9"), 21)
	introduce(2, s.List(), listSlot)
	for range IntroductionElections {
		s.Probe().TimeOut()
	}
	s.requireContacts("29", "in the last election")
	s.Probe().TimeOut()
	s.requireContacts("23", "after it")

	introduce(4, listAt(20, "123+4"), listSlot)
	s.hear(snapshotSlot)
	s.requireContacts("23", "once it has a leader")
	s.requireError(s.HandleHello(unmet(helloWith(4, listAt(20, "123+4"), listSlot))), "not yet applied")
}

func TestAStrangerIsToldWhetherItWasRemovedOrIsEarly(t *testing.T) {
	founder := func(stores [MaxMembers]StoreID) *Hello {
		return helloOf(3, func(h *Hello) { h.Stores = stores })
	}
	s := listedSolo(t, "12")
	s.hear(snapshotSlot)
	for _, tc := range []struct {
		h    *Hello
		want string
	}{
		{helloWith(3, listAt(listSlot-1, "123"), 0), "has been removed"},
		{helloWith(3, listAt(listSlot, "12"), 0), "has been removed"},
		{helloWith(3, listAt(20, "12+3"), 0), "not yet applied"},
		{founder(threeStores), "has been removed"},
		{founder([MaxMembers]StoreID{{41}, {42}, {3}}), "no member has that number"},
		{founder([MaxMembers]StoreID{{1}, {2}, {9}}), "no member has that number"},
		{founder([MaxMembers]StoreID{}), "no member has that number"},
	} {
		s.requireError(s.HandleHello(unmet(tc.h)), tc.want)
	}

	s = listedSolo(t, "123")
	next := listAt(20, "12+9")
	s.meet(helloWith(2, next, listSlot))
	s.requireError(s.HandleHello(unmet(helloWith(9, next, listSlot))), "not yet applied")
	s.requireError(s.HandleHello(unmet(helloWith(4, next, listSlot))), "no member has that number")
	s.requireError(s.HandleHello(helloWith(1, next, listSlot)), "claims to be node 1")
}

func TestAListIsAForkExactlyIfTheAppliedLogHasNoneInItsSlot(t *testing.T) {
	for slot, want := range map[Slot]string{listSlot: "<nil>", listSlot + 1: "joined a copy", snapshotSlot: "joined a copy", snapshotSlot + 1: "<nil>"} {
		s := listedSolo(t, "123")
		s.requireError(s.HandleHello(helloWith(2, listAt(slot, "123"), listSlot)), want)
		s.require(s.Membership().Retired == NotRetired, "one voter of three takes itself for the copy")
	}
}

func TestAHelloIsOfThisClusterByItsIDOrByAStoreOfTheFounders(t *testing.T) {
	foreign, recovered := listAt(20, "123"), listAt(20, "123")
	foreign.Cluster, recovered.Generation = ClusterID{8}, 1
	s := listedSolo(t, "123")
	s.requireError(s.HandleHello(helloWith(2, foreign, 0)), "of the same name")
	s.requireError(s.HandleHello(helloWith(2, recovered, 0)), "ticketd recover")

	s = voterSolo(t)
	strangers := listAt(20, "45")
	s.requireError(s.HandleHello(unmet(helloWith(4, strangers, 0))), "of the same name")
	strangers.Cluster = ClusterOf(threeStores)
	s.requireError(s.HandleHello(unmet(helloWith(4, strangers, 0))), "<nil>")
	s.requireError(s.HandleHello(helloWith(2, foreign, 0)), "<nil>")
	s.require(s.Membership().SeenStores == threeStores, "it forgets which stores it has seen")
}

func TestANewStoreBelievesOnlyAListThatHasItAsALearner(t *testing.T) {
	for text, want := range map[string]string{"23+1": "<nil>", "123": "stale copy", "23": "no node 1 any more"} {
		s := storedSolo(t, MembershipRecord{State: MemberUnformed}, Recovered{})
		err := s.HandleHello(helloWith(2, listAt(20, text), 0))
		s.requireError(err, want)
		s.require((s.Membership().State == MemberLearner) == (err == nil), "its state does not go with its answer")
	}
}

func TestAPendingListEndsWhenItsEntryIsOverwritten(t *testing.T) {
	s := listedSolo(t, "123")
	l := s.receiveList("123+4", false)
	s.requireChange(ChangePending, l.Members)
	s.requireContacts("234", "while the list is pending")
	b := Ballot{Round: 9, Node: 2}
	s.get(2, Message{Type: MsgAccept, Ballot: b, Slot: snapshotSlot, Entries: []Entry{{Slot: l.Slot, Ballot: b, Origin: b, Kind: KindLeaderStart}}})
	s.requireChange(ChangeNone, nil)
	s.requireContacts("23", "afterwards")
}

func TestAPendingListDisplacesNoStoreAndCountsOnlyUntilItIsDone(t *testing.T) {
	s := listedSolo(t, "123")
	s.receiveList("123+4", false)
	l := s.receiveList("12+9", false)
	s.requireChange(ChangePending, l.Members)
	s.requireContacts("234", "while the lists are pending")
	s.meet(helloWith(2, l, l.Slot))
	s.requireChange(ChangeNone, nil)
	s.requireContacts("29", "once the last is done")
}

func TestNothingThatIsKnownOfAStorePassesToTheNextWithItsNumber(t *testing.T) {
	s := listedLeader(t, "123")
	l := listAt(20, "12+9")
	s.meet(s.synced(helloWith(2, l, l.Slot)))
	own, _ := s.Hello()
	s.require(s.follower(3) == Follower{Learner: true} && s.Progress(3).Next() == s.State().Last+1 && own.KnownProcesses[2] == 0, "it takes the new store for the old")
	s.accepted(3, s.Propose(nil))
	s.require(s.State().Commit == snapshotSlot+1, "the new store votes for the old")

	fresh := s.synced(helloWith(9, l, l.Slot))
	fresh.Self.Process = 99
	s.require(new(s.meet(fresh).Membership()).SeenStore(3) == StoreID{9}, "it does not record the new store")
	fresh.Self.Process = 98
	s.requireError(s.HandleHello(fresh), "stale copy")
}

func TestAMemberOffersItsSnapshotToThoseThatLackItsList(t *testing.T) {
	s := listedSolo(t, "1234")
	lagging := helloWith(3, s.List(), listSlot)
	lagging.Applied = listSlot - 1
	s.meet(lagging).Probe().TimeOut()
	s.round()
	offers := s.take(MsgSnapshotOffer)
	s.require(len(offers) == 1 && offers[0].To == 3, fmt.Sprint("it offers ", offers))

	s.require(s.wanted == 0, "it wants a snapshot without a new list")
	s.receiveList("123", true)
	s.Probe().TimeOut()
	s.round()
	s.require(s.wanted == 1 && len(s.take(MsgSnapshotOffer)) == 0, "it offers a snapshot without its list, or wants no other")
	s.snapshot(1)
	s.Probe().TimeOut()
	s.round()
	s.require(s.wanted == 1 && len(s.take(MsgSnapshotOffer)) == 3, "it does not offer the snapshot that ends with its list")
}

func TestAPreVoteIsDeniedToALearnerOnlyWhileItLacksTheList(t *testing.T) {
	s := listedSolo(t, "123")
	l := s.receiveList("12+3", true)
	s.pass(3 * soloTimeout)
	granted := func(from NodeID, commit Slot) bool {
		s.get(from, Message{Type: MsgPreVote, Ballot: Ballot{Round: 99, Node: from}, Commit: commit})
		return s.take(MsgPreVoteAnswer)[0].Message.Granted
	}
	s.require(!granted(3, l.Slot-1) && granted(3, l.Slot) && granted(2, l.Slot-1), "the wrong candidates get its pre-vote")
}

func TestAListedLearnerPromisesAndForgetsASilentLeaderButNeverStands(t *testing.T) {
	s := listedSolo(t, "23+1")
	s.hear(snapshotSlot)
	s.get(2, Message{Type: MsgTransferLeadership, Ballot: theirs})
	s.pass(3 * soloTimeout)
	s.require(s.State().Leader == 0 && len(s.take(MsgPreVote))+len(s.take(MsgPrepare)) == 0, "it keeps its leader, or stands")
	s.get(3, Message{Type: MsgPrepare, Ballot: Ballot{Round: 9, Node: 3}, Slot: snapshotSlot + 1})
	s.require(len(s.take(MsgPromise)) == 1, "it does not promise")
}

func TestAWithdrawnSoleVoterLeadsNoMore(t *testing.T) {
	s := listedSolo(t, "1")
	s.require(s.Leading(), "it does not lead at once")
	s.Withdraw()
	s.pass(3 * soloTimeout)
	s.require(!s.Leading() && s.Retired() == NotRetired, "it leads, or has retired")
}

func TestTheOlderKindOfReplacementEndsWithTheWishForAList(t *testing.T) {
	s := voterSolo(t).win(2, 3)
	s.accepted(2, 1)
	wanted := listAt(0, "12").Members
	refused := func() { s.requireError(s.CheckReplace(3, StoreID{9}), "has a member list") }
	s.requireError(s.Change(wanted, nil), "<nil>")
	refused()
	s.round()
	s.answer(2, 1)
	s.promisedBy(2)
	s.requireChange(ChangeChecking, wanted)
	s.accepted(2, 2)
	s.require(s.List().Cluster == ClusterOf(threeStores) && len(s.List().Members) == 3, "the first list is not that of the founders")

	s = listedLeader(t, "123")
	refused()
}
