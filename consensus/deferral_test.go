package consensus_test

import (
	"fmt"
	"strings"
	"testing"

	. "ticketing/consensus"
)

const soloDeferral = soloHeartbeat / 10

// deferring returns a leader whose first entry the lowest numbers have chosen. All members have that entry.
func deferring(t *testing.T, members int) *solo {
	s := newSolo(t, members, Recovered{}, func(c *Config) { c.DeferralMax = soloDeferral })
	followers := []NodeID{2, 3, 4, 5}[:members-1]
	s.win(followers...)
	for _, n := range followers {
		s.accepted(n, s.State().Last)
	}
	s.take(MsgAccept)
	return s
}

func (s *solo) propose(size int) Slot {
	slot := s.Propose(make([]byte, size))
	s.round()
	return slot
}

// expectEntries checks how many entries each Accept since the last call had, by receiver.
func (s *solo) expectEntries(want, when string) {
	s.t.Helper()
	got := map[NodeID][]int{}
	for _, send := range s.take(MsgAccept) {
		if n := len(send.Message.Entries); n > 0 {
			got[send.To] = append(got[send.To], n)
		}
	}
	s.require(fmt.Sprint(got) == "map["+want+"]", fmt.Sprintf("%s: entries %v, want %s", when, got, want))
}

func TestQuickEntriesGoOnlyToAQuorumAtOnce(t *testing.T) {
	for members, want := range map[int][2]string{3: {"2:[1 1 1]", "3:[3]"}, 5: {"2:[1 1 1] 3:[1 1 1]", "4:[3] 5:[3]"}} {
		s := deferring(t, members)
		for range 3 {
			slot := s.propose(1)
			for n := 2; n <= members/2+1; n++ {
				s.accepted(NodeID(n), slot)
			}
			s.require(s.State().Commit == slot, "the entry is not chosen")
		}
		s.require(s.out.Wake == s.now+soloDeferral, "no round is wanted at the end of the deferral")
		s.pass(soloDeferral - 1)
		s.expectEntries(want[0], "during the deferral")
		s.pass(1)
		s.expectEntries(want[1], "after the deferral")
	}
}

func TestEntriesThatAreFarApartGoToAllAtOnce(t *testing.T) {
	s := deferring(t, 3)
	for range 3 {
		s.pass(soloDeferral)
		s.choose(1, 1)
		s.expectEntries("2:[1] 3:[1]", "after a pause")
	}
}

func TestADeferredFollowerTakesThePlaceOfOneThatStalls(t *testing.T) {
	s := deferring(t, 3)
	slot := s.propose(1)
	s.pass(soloDeferral)
	s.expectEntries("2:[1] 3:[1]", "member 2 does not answer")
	s.accepted(3, slot)
	for range 3 {
		s.accepted(3, s.propose(1))
	}
	s.expectEntries("2:[1] 3:[1 1 1]", "member 3 has answered first")
}

func TestNothingIsDeferredAfterASlowCommit(t *testing.T) {
	for took, want := range map[MonotonicTime]string{soloDeferral / 6: "2:[1 1 1]", soloDeferral / 4: "2:[1 1 1] 3:[1 1 1]"} {
		s := deferring(t, 3)
		s.pass(soloDeferral)
		slot := s.propose(1)
		s.take(MsgAccept)
		for range 3 {
			s.now += took
			s.accepted(2, slot)
			slot = s.propose(1)
		}
		s.expectEntries(want, fmt.Sprint("with commits of ", took))
	}
}

func TestALeaderWithASlowDiskDefersNothing(t *testing.T) {
	s := deferring(t, 3)
	s.hung = true
	slot := s.propose(1)
	s.accepted(2, slot)
	s.pass(soloDeferral)
	s.accepted(3, slot)
	s.take(MsgAccept)
	for range 3 {
		slot := s.propose(1)
		s.expectEntries("2:[1] 3:[1]", "the followers are the quorum")
		s.accepted(2, slot)
		s.accepted(3, slot)
	}
}

func TestOnlyAFewSmallEntriesAreDeferred(t *testing.T) {
	s := deferring(t, 3)
	s.choose(17, 1)
	s.expectEntries("2:["+strings.Repeat("1 ", 16)+"1] 3:[17]", "many entries")
	s.choose(2, 10<<10)
	s.expectEntries("2:[1 1] 3:[2]", "large entries")
}

func TestADeferralDoesNotHoldUpAChangeOfLeader(t *testing.T) {
	s := deferring(t, 3)
	s.choose(25, 1) // 17 are on their way to member 3, and eight are deferred
	s.take(MsgAccept)
	err := s.TransferTo(3)
	s.require(err == nil, fmt.Sprint("the transfer is refused: ", err))
	s.round()
	s.expectEntries("3:[8]", "during the transfer")
}
