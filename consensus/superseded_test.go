package consensus_test

import (
	"testing"

	. "ticketing/consensus"
)

// A snapshot can come from any member, and so be of a term that the receiver's leader has never
// heard of. An acknowledgement covers the chosen slots, so it would go beyond that leader's log.

func TestAFollowerLeavesALeaderThatIsOlderThanItsNewSnapshot(t *testing.T) {
	for leaderBallot, want := range map[Ballot]NodeID{theirs: theirs.Node, {Round: theirs.Round + 1, Node: 3}: 0} {
		s := newSolo(t, 5, Recovered{})
		s.hear(0)
		meta := SnapshotMeta{Gen: 1, Slot: 9, LeaderBallot: leaderBallot, Chunks: 1, Bytes: 1}
		s.get(4, Message{Type: MsgSnapshotOffer, Meta: meta})
		s.get(4, Message{Type: MsgChunk, Meta: meta, Data: []byte{1}})
		s.require(s.State().Applied == 9, "the snapshot is not installed")
		s.require(s.State().Leader == want, "it follows the wrong leader")
		s.require(len(s.take(MsgAccepted)) > 0 == (want != 0), "it acknowledges the snapshot to the wrong leader")
	}
}

func TestALeaderStepsDownIfAMemberKnowsChosenSlotsBeyondItsLog(t *testing.T) {
	for _, report := range []func(*solo, NodeID, Slot){(*solo).accepted, (*solo).answer} {
		s := newSolo(t, 5, Recovered{}).win(2, 3)
		last := s.State().Last
		report(s, 2, last)
		s.require(s.is(RoleLeader), "it steps down at an ordinary acknowledgement")
		report(s, 3, last+1)
		s.require(s.is(RoleFollower) && s.State().Commit < last, "it goes on, or counts that vote")
	}
}
