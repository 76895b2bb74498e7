package consensus_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	. "ticketing/consensus"
)

func TestATransferGoesOnlyToOneVoterThatCouldLeadSoon(t *testing.T) {
	s := voterSolo(t)
	expect := func(n NodeID, want string) {
		t.Helper()
		err := s.TransferTo(n)
		s.require(strings.Contains(fmt.Sprint(err), want) && (err == nil) == (want == "<nil>"), fmt.Sprintf("node %d: got %v, want %q", n, err, want))
	}
	expect(2, "")
	s.win(2).accepted(2, 1)
	expect(1, "<nil>")
	expect(4, "no node 4")
	expect(3, "does not answer")
	s.get(3, Message{Type: MsgHeartbeatResponse, Ballot: s.State().Ballot, Learner: true, Sent: s.now})
	expect(3, "not a voter")
	s.require(!s.TransferringLeadership(), "a refused transfer has begun")
	s.answer(3, 1)
	expect(2, "<nil>")
	expect(2, "<nil>")
	expect(3, "")
}

func TestEachMemberOfANewListHasAStoreThatKeepsItsNumberAndLearnsFirst(t *testing.T) {
	s := voterSolo(t).win(2, 3)
	for want, change := range map[string]func(m []Member){
		"has no store":      func(m []Member) { m[2].Store, m[2].Voter = StoreID{}, false },
		"change its number": func(m []Member) { m[2].Node = 4 },
		"learner before":    func(m []Member) { m[2].Store = StoreID{9} },
	} {
		members := slices.Clone(s.List().Members)
		change(members)
		if err := s.CheckChange(members); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestASnapshotOfALaterTermDeposesTheLeaderThatAMemberFollows(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	s.hear(0)
	later := offered
	later.LeaderBallot = Ballot{Round: 9, Node: 3}
	s.download(later)
	s.hear(0)
	s.require(s.State().Ballot == later.LeaderBallot && s.State().Leader == 0 && len(s.take(MsgNack)) == 1, "it still follows the old leader")
}

func TestTheNamesOfRetirements(t *testing.T) {
	if got := fmt.Sprint(NotRetired, Removed, Superseded, Outdated); got != "not retired removed superseded outdated" {
		t.Error(got)
	}
}
