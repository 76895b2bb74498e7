package consensus_test

import (
	"testing"

	. "ticketing/consensus"
)

// These rules are about single instants: the first of the clock, and those between two events of one round.

func TestAMajorityConfirmsALeaderAtTheFirstInstantOfItsClock(t *testing.T) {
	cfg := Config{Node: 1, List: Founders(3), Heartbeat: soloHeartbeat, ElectionTimeout: soloTimeout}
	s := (&solo{Core: New(cfg, Recovered{}, 0), t: t}).win(2)
	s.changesAfter(soloTimeout, "the end of the term", func() bool { return !s.Leading() })
}

func TestANewerSnapshotIsTakenInTheRoundInWhichADownloadEnds(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	first := SnapshotMeta{Gen: 1, Slot: 10, LeaderBallot: theirs, Chunks: 1, Bytes: 1}
	newer := first
	newer.Slot++
	s.offer(2, first)
	s.take(MsgChunkRequest)
	s.Step(2, &Message{Type: MsgChunk, Meta: first, Data: []byte{1}})
	s.offer(3, newer)
	asked := s.take(MsgChunkRequest)
	s.require(s.State().Applied == first.Slot, "the test has not reached its case")
	s.require(len(asked) == 1 && asked[0].To == 3, "the finished download stands in the way")
}

func TestACandidateAsksForATickAtOnceWhenItHasItsMajority(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	s.Probe().Campaign()
	s.round()
	s.require(s.out.Wake > s.now, "it asks for one without a majority")
	prepare := s.take(MsgPrepare)[0].Message
	s.Step(2, &Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: prepare.Slot, Last: prepare.Slot - 1, Sent: prepare.Sent})
	s.Take(&s.out)
	s.require(s.out.Wake == s.now, "it waits for its election timer")
}

func TestAPendingListOfTheCandidatesOwnLogStaysAmongItsContactsUntilThereIsALeader(t *testing.T) {
	s := listedSolo(t, "12345")
	l := s.receiveList("12345+6", false)
	rival := Ballot{Round: s.State().Ballot.Round, Node: 3}
	s.Probe().Campaign()
	s.round()
	prepare := s.take(MsgPrepare)[0].Message
	s.get(3, Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: prepare.Slot, Last: l.Slot, Sent: prepare.Sent,
		Entries: []Entry{{Slot: l.Slot, Ballot: rival, Origin: rival, Kind: KindLeaderStart}}})
	s.requireChange(ChangeNone, nil)
	s.requireContacts("23456", "after a promise with another entry")
	s.get(2, Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: prepare.Slot, Last: prepare.Slot - 1, Sent: prepare.Sent})
	s.requireContacts("2345", "as the leader")
}

func TestOnlyPartsOfOnePromiseAddUp(t *testing.T) {
	s := newSolo(t, 3, logOf(1))
	s.Probe().Campaign()
	s.round()
	prepare := s.take(MsgPrepare)[0].Message
	part := func(from, last, slot Slot) {
		s.get(2, Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: from, Last: last, Sent: prepare.Sent, Entries: theirEntries(slot, slot, 0)})
	}
	part(2, 3, 2)
	part(3, 3, 3)
	s.require(s.is(RoleCandidate), "a part with another first slot counts")
	part(2, 4, 3)
	s.require(s.is(RoleCandidate), "a part with another last slot counts")
	part(2, 3, 3)
	s.require(s.is(RoleLeader), "the whole promise does not count")
}
