package consensus_test

import (
	"cmp"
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

// A pending list that moves member 2 may have failed long ago, or may be chosen and obeyed. If
// member 2 is needed for the quorum, only its answers can tell.
func TestAMemberWithoutALeaderTriesBothAddressesOfOneThatAPendingListMoves(t *testing.T) {
	s := listedSolo(t, "123")
	l, b := listAt(snapshotSlot+1, "123+4"), Ballot{Round: 8, Node: 3}
	l.Members[1].Peer, l.Members[3].Peer = "moved:1", "new:1"
	s.get(3, Message{Type: MsgAccept, Ballot: b, Slot: snapshotSlot,
		Entries: []Entry{{Slot: l.Slot, Ballot: b, Origin: b, Kind: KindLeaderStartWithList, Payload: AppendMemberList(nil, l)}}})
	for _, want := range []string{"moved:1", "", "moved:1", ""} {
		for range ElectionsPerAddress {
			got := s.Contacts()
			s.require(got[0].Peer == want && got[2].Peer == "new:1", fmt.Sprintf("it dials %+v, want member 2 at %q", got, want))
			s.Probe().TimeOut()
		}
	}

	for range ElectionsPerAddress {
		s.Probe().TimeOut()
	}
	b = Ballot{Round: 20, Node: 2}
	s.get(2, Message{Type: MsgHeartbeat, Ballot: b, Slot: snapshotSlot, Commit: snapshotSlot})
	s.require(s.State().Leader == 2 && s.Contacts()[0].Peer == "", "it leaves the address at which it has found a leader")
	s.get(2, Message{Type: MsgAccept, Ballot: b, Slot: snapshotSlot, Entries: []Entry{{Slot: l.Slot, Ballot: b, Origin: b, Kind: KindLeaderStart}}})
	s.require(len(s.Contacts()) == 2 && s.Contacts()[0].Peer == "", "the list counts although it is overwritten")
}

// The leader's heartbeats come over its own connection, so they arrive whichever address is dialled,
// and prevent elections. But it sends no entries to a member whose answers it does not get.
func TestAFollowerTriesTheOtherAddressOfALeaderThatSendsOnlyHeartbeats(t *testing.T) {
	s := listedSolo(t, "123")
	l, failed, b := listAt(snapshotSlot+1, "123"), Ballot{Round: 8, Node: 3}, Ballot{Round: 9, Node: 2}
	l.Members[1].Peer = "moved:1"
	s.get(3, Message{Type: MsgAccept, Ballot: failed, Slot: snapshotSlot,
		Entries: []Entry{{Slot: l.Slot, Ballot: failed, Origin: failed, Kind: KindLeaderStartWithList, Payload: AppendMemberList(nil, l)}}})

	heartbeat := func() { s.get(2, Message{Type: MsgHeartbeat, Ballot: b, Slot: snapshotSlot, Commit: l.Slot}) }
	const turn = ElectionsPerAddress*soloTimeout + soloHeartbeat
	for _, want := range []string{"moved:1", "", "moved:1"} {
		s.require(s.Contacts()[0].Peer == want, fmt.Sprintf("it dials the leader at %q, want %q", s.Contacts()[0].Peer, want))
		s.passWith(turn, heartbeat)
	}
	s.passWith(2*turn, func() {
		heartbeat()
		s.get(2, Message{Type: MsgAccept, Ballot: b, Slot: snapshotSlot, Commit: l.Slot})
		s.require(s.Contacts()[0].Peer == "", "it leaves the address at which the leader hears it")
	})
}

func TestACandidateThatMayNotLeadSitsOutTheNextElection(t *testing.T) {
	s := listedSolo(t, "12")
	s.receiveList("2", false)
	s.Probe().Campaign()
	s.round()
	for _, stands := range []bool{false, true} {
		s.sent = nil
		s.Probe().TimeOut()
		s.round()
		s.require(len(s.take(MsgPreVote)) > 0 == stands, fmt.Sprint("it should stand: ", stands))
	}
}

// Two voters that a list removes could otherwise take turns, and restart the others' timers each time.
func TestAVoterThatMayNotLeadAlsoSitsOutTheElectionAfterAnothersPrepare(t *testing.T) {
	for name, learn := range map[string]func(*solo){
		"from its log": func(s *solo) { s.receiveList("2", false) },
		"from phase one": func(s *solo) {
			s.Probe().Campaign()
			s.round()
			prepare, b := s.take(MsgPrepare)[0].Message, theirs
			b.Round++
			l := listAt(prepare.Slot, "2")
			s.get(3, Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: l.Slot, Last: l.Slot,
				Entries: []Entry{{Slot: l.Slot, Ballot: b, Origin: b, Kind: KindLeaderStartWithList, Payload: AppendMemberList(nil, l)}}})
		},
	} {
		s := listedSolo(t, "123")
		learn(s)
		for range 2 {
			s.get(3, Message{Type: MsgPrepare, Ballot: Ballot{Round: s.State().Ballot.Round + 9, Node: 3}, Slot: snapshotSlot + 1})
			for _, stands := range []bool{false, true, true} {
				s.sent = nil
				s.Probe().TimeOut()
				s.round()
				s.require(len(s.take(MsgPreVote)) > 0 == stands, fmt.Sprintf("it knows the list %s, and should stand: %v", name, stands))
			}
		}
	}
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
	s.require(s.wanted == 0, "it wants a snapshot although the leader can spread the list")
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

func TestAJoinerGoesByItsOwnListWhileItAppliesThoseFromBefore(t *testing.T) {
	joined := listAt(20, "23+1")
	s := newSolo(t, 3, Recovered{}, func(c *Config) { c.Store, c.Seed, c.List = StoreID{1}, soloProcess, joined })
	s.require(s.Membership().State == MemberLearner, "it does not begin as a learner")
	s.meet(helloWith(2, joined, 20), helloWith(3, joined, 20)).receiveList("23", true)
	s.require(s.Probe().Applied() == 1 && s.List().Equal(joined), "it goes by a list that does not name it")
}

func TestAVoterThatIsDemotedIsALearnerAndKnowsItsListToBeChosenAfterACrash(t *testing.T) {
	s := listedSolo(t, "123")
	l := s.receiveList("23+1", true)
	s.require(s.Membership().State == MemberLearner, "it keeps its vote")
	rec := compactedAt(snapshotSlot)
	rec.Entries = []Entry{s.Probe().Entry(l.Slot)}
	s = storedSolo(t, s.Membership(), rec)
	s.require(s.State().Commit == l.Slot && !s.out.Members, "it has forgotten that, or reports its first contacts as a change")
}

func TestTheSnapshotForANewListWaitsForAnUploadOnlyUnderALeader(t *testing.T) {
	s := listedSolo(t, "123")
	meta := s.Probe().Snapshot()
	meta.List = ""
	upload := func() { s.get(3, Message{Type: MsgChunkRequest, Meta: meta}) }
	upload()
	s.require(len(s.reads) == 1, "it expects the list in a request for a chunk")
	s.receiveList("123", true)
	s.require(s.wanted == 0, "it ends the upload")
	s.passWith(3*soloTimeout, upload)
	s.require(s.wanted == 1, "it goes on waiting without a leader")
}

func TestTheEffectiveEntriesOfAStoreGoOnFromItsSnapshot(t *testing.T) {
	rec := compactedAt(snapshotSlot)
	rec.Snapshot.Now, rec.Entries = 77, theirEntries(snapshotSlot+1, snapshotSlot+4, 0)
	rec.Entries[1].Origin = Ballot{Round: 1, Node: 3} // left over from an earlier term
	var got []string
	for now, e := range rec.Effective() {
		if got = append(got, fmt.Sprint(e.Slot, "@", now)); len(got) == 2 {
			break
		}
	}
	if fmt.Sprint(got) != "[11@77 13@77]" {
		t.Error(got)
	}
}

func TestAListThatIsAppliedOnceMoreAfterAStartIsNotPending(t *testing.T) {
	s := listedSolo(t, "123")
	l := s.receiveList("12", true)
	rec := compactedAt(snapshotSlot)
	rec.Entries, rec.Membership = []Entry{s.Probe().Entry(l.Slot)}, AppendMembership(nil, new(s.Membership()))
	if got := New(s.Config(), rec, soloStart).ChangeState(); got.Phase != ChangeSpreading {
		t.Errorf("the change is %+v", got)
	}
}

func TestAListBehindOtherEntriesOfAPromiseNeedsItsOwnMajority(t *testing.T) {
	s := listedSolo(t, "123+45")
	s.Probe().Campaign()
	s.round()
	prepare, l := s.take(MsgPrepare)[0].Message, listAt(snapshotSlot+2, "12345")
	b := Ballot{Round: theirs.Round, Node: 3}
	s.get(2, Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: prepare.Slot, Last: l.Slot, Sent: prepare.Sent,
		Entries: append(theirEntries(prepare.Slot, prepare.Slot, 0),
			Entry{Slot: l.Slot, Ballot: b, Origin: b, Kind: KindLeaderStartWithList, Payload: AppendMemberList(nil, l)})})
	s.require(s.is(RoleCandidate), "it leads with two of five")
}

func TestAnOfferMayEndWithItsList(t *testing.T) {
	m := Message{Type: MsgSnapshotOffer, Ballot: theirs, Meta: SnapshotMeta{Gen: 1, Slot: listSlot, Chunks: 1, List: listAt(listSlot, "123").Pack()}}
	if _, err := DecodeMessage(2, AppendMessage(nil, &m)); err != nil {
		t.Error(err)
	}
}

func TestASnapshotEndsAPendingListThatWasNotChosen(t *testing.T) {
	s := listedSolo(t, "123")
	s.receiveList("123+4", false)
	later := offered
	later.LeaderBallot, later.List = Ballot{Round: 9, Node: 2}, s.List().Pack()
	s.offer(2, later)
	later.List = ""
	for i := range later.Chunks {
		s.chunk(2, later, i)
	}
	s.require(s.State().Applied == later.Slot, "the test has not reached its case")
	s.requireChange(ChangeNone, nil)
}

func TestHalfAPromiseDoesNotPassToTheNextStoreOfANumber(t *testing.T) {
	s := listedSolo(t, "123")
	s.Probe().Campaign()
	s.round()
	prepare := s.take(MsgPrepare)[0].Message
	promise := Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: prepare.Slot, Last: prepare.Slot + 1, Sent: prepare.Sent}
	promise.Entries = theirEntries(promise.Slot, promise.Slot, 0)
	s.get(3, promise)
	s.meet(helloWith(2, listAt(20, "12+9"), 20))
	promise.Entries = theirEntries(promise.Last, promise.Last, 0)
	s.get(3, promise)
	s.require(!s.HasVoteOf(3), "two stores have made one promise")
}
