package consensus_test

import (
	"fmt"
	"testing"

	. "ticketing/consensus"
)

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
		{founder([MaxMembers]StoreID{{41}, {42}, {3}}), "another cluster of the same name"},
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

func TestMessagesForAStoreThatHasJustLeftAreDropped(t *testing.T) {
	s := listedSolo(t, "123")
	s.sent = nil
	s.Step(2, new(Ping(2)))
	s.Step(3, new(Ping(3)))
	s.RejectedBy(2, "it has been removed from the cluster")
	s.round()
	s.require(len(s.sent) == 0, fmt.Sprint("it sends ", s.sent))
}

func TestARejectionEndsWithTheStoreThatMadeIt(t *testing.T) {
	l := listAt(listSlot, "123")
	s := storedSolo(t, MembershipRecord{State: MemberVoter, List: l, Newest: l, Done: listSlot}, compactedAt(snapshotSlot))
	s.meet(helloWith(2, l, listSlot))
	s.require(s.OnProbation(), "it does not wait for every member")
	s.RejectedBy(3, "stale copy of the store")
	s.meet(helloWith(2, listAt(20, "12+9"), 20))
	s.require(s.RejectedAsStale() == 0, "the next store of that number inherits the rejection")
}

func TestAStoreOfNoClusterYetIsNotOfAnotherCluster(t *testing.T) {
	recovered := listAt(20, "23+1")
	recovered.Generation = 1
	s := storedSolo(t, MembershipRecord{State: MemberUnformed}, Recovered{}).meet(helloWith(2, recovered, 0))
	s.requireError(s.HandleHello(helloOf(4, func(h *Hello) { h.Stores = [MaxMembers]StoreID{} })), "no member has that number")
}

func TestAnOutdatedSoleVoterBlamesItselfAndNotTheSender(t *testing.T) {
	s := listedSolo(t, "1+2")
	s.requireError(s.HandleHello(helloWith(2, listAt(100, "12"), 100)), "its store is outdated")
}

func TestARecordWithAnUnknownRetirementIsRejected(t *testing.T) {
	for retired, valid := range map[Retirement]bool{Outdated: true, Outdated + 1: false} {
		if _, err := DecodeMembership(AppendMembership(nil, &MembershipRecord{State: MemberVoter, Retired: retired})); (err == nil) != valid {
			t.Errorf("%v: %v", retired, err)
		}
	}
}
