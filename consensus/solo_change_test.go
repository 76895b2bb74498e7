package consensus_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	. "ticketing/consensus"
)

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
	s.requireError(s.ChangeState().Err, "needs 3 of the 4 voters afterwards, and cannot count on nodes 3 and 7")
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

func TestAFollowersOwnHelloShowsThatItHasCaughtUp(t *testing.T) {
	s := listedSolo(t, "123").win(2, 3)
	s.answer(2, snapshotSlot+1)
	s.answer(3, snapshotSlot+1)
	s.meet(s.synced(helloWith(3, s.List(), listSlot)))
	s.require(!s.follower(2).CaughtUp && s.follower(3).CaughtUp, "it takes one member's hello for another's")
}

func TestAChangeIsGivenUpIfPhaseOneFindsAnother(t *testing.T) {
	s := listedLeader(t, "123")
	s.requireError(s.Change(listAt(0, "12").Members, nil), "<nil>")
	s.round()
	s.answer(2, snapshotSlot+1)
	prepare := s.take(MsgPrepare)[0].Message
	rival, b := listAt(prepare.Slot, "123+4"), Ballot{Round: prepare.Ballot.Round - 1, Node: 2}
	s.get(2, Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: prepare.Slot, Last: prepare.Slot, Sent: prepare.Sent,
		Entries: []Entry{{Slot: rival.Slot, Ballot: b, Origin: b, Kind: KindLeaderStartWithList, Payload: AppendMemberList(nil, rival)}}})
	s.requireError(s.ChangeState().Err, "another change")
	s.requireChange(ChangePending, rival.Members)
}

func TestASoleFounderProposesItsFirstListOnceAndSettingsForTheRightSlot(t *testing.T) {
	var slots []Slot
	found := func(c *Config) {
		c.Store, c.List = StoreID{1}, listAt(0, "1")
		c.Start = func(slot Slot) []byte { slots = append(slots, slot); return nil }
	}
	first := newSolo(t, 1, Recovered{}, found).Probe().Entry(1)
	s := newSolo(t, 1, Recovered{Promised: first.Ballot, Entries: []Entry{first}}, found)
	s.require(s.List().Slot == 1 && slices.Equal(slots, []Slot{1, 2}), fmt.Sprint("it asks for the settings of the slots ", slots))
}
