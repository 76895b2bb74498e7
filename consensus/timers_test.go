package consensus_test

import (
	"fmt"
	"slices"
	"testing"

	. "ticketing/consensus"
)

// Each cause restarts the timer with a delay from its range, and the member asks to be woken then.
func TestWhenAMemberStandsForElection(t *testing.T) {
	for name, tc := range map[string]struct {
		cause    func(*solo)
		from, to MonotonicTime
	}{
		"a start":                      {nil, soloTimeout, 2 * soloTimeout},
		"a heartbeat":                  {func(s *solo) { s.hear(0) }, soloTimeout, 2 * soloTimeout},
		"a promise":                    {func(s *solo) { s.get(2, Message{Type: MsgPrepare, Ballot: theirs, Slot: 1}) }, soloTimeout, 2 * soloTimeout},
		"a campaign":                   {func(s *solo) { s.Probe().Campaign() }, soloTimeout, 2 * soloTimeout},
		"a pre-vote":                   {func(s *solo) { s.pass(s.out.Wake - s.now) }, soloTimeout, 2 * soloTimeout},
		"stepping down":                {func(s *solo) { s.win(2).pass(soloTimeout) }, soloTimeout, 2 * soloTimeout},
		"the leader's disconnect":      {func(s *solo) { s.hear(0); s.pass(1); s.PeerDisconnected(2) }, 1, soloTimeout / 5},
		"another member's disconnect":  {func(s *solo) { s.hear(0); s.PeerDisconnected(3) }, soloTimeout, 2 * soloTimeout},
		"a disconnect and a heartbeat": {func(s *solo) { s.hear(0); s.PeerDisconnected(2); s.hear(0) }, soloTimeout, 2 * soloTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			var delays []MonotonicTime
			for seed := range uint64(20) {
				s := newSolo(t, 3, Recovered{}, func(c *Config) { c.Seed = seed })
				if tc.cause != nil {
					s.pass(soloTimeout - 1)
					tc.cause(s)
					s.round()
				}
				delays = append(delays, s.out.Wake-s.now)
				s.changesAfter(s.out.Wake-s.now, "the pre-vote", s.sends(MsgPreVote))
				s.require(s.is(RoleCandidate) && s.State().Leader == 0, "a candidate names no leader")
			}
			if low, high := slices.Min(delays), slices.Max(delays); low < tc.from || high >= tc.to || high-low < (tc.to-tc.from)/2 {
				t.Errorf("the delays range from %d to %d, want %d to %d", low, high, tc.from, tc.to)
			}
		})
	}
}

// grants reports whether a pre-vote of member 3 would be granted.
func (s *solo) grants(round uint64, commit Slot) bool {
	s.get(3, Message{Type: MsgPreVote, Ballot: Ballot{Round: round, Node: 3}, Commit: commit})
	return s.take(MsgPreVoteAnswer)[0].Message.Granted
}

func TestAPreVoteIsGrantedOnlyWithoutALiveLeader(t *testing.T) {
	s := newSolo(t, 3, logOf(1))
	grants := func() bool { return s.grants(9, 1) }
	s.changesAfter(soloTimeout, "a grant after a start", grants)
	s.Step(2, &Message{Type: MsgHeartbeat, Ballot: theirs})
	s.require(!grants(), "granted in the round of a heartbeat")
	s.changesAfter(soloTimeout, "a grant after a heartbeat", grants)
	s.hear(0)
	s.PeerDisconnected(2)
	s.round()
	s.require(grants(), "refused although the leader has disconnected")
	s.hear(0)
	s.require(!grants(), "granted although the leader is back")
	s.pass(soloTimeout / 2)
	s.win(2)
	s.changesAfter(soloTimeout, "a grant by a leader", grants)
}

func TestAPreVoteIsGrantedOnlyToACandidateThatCouldLeadSoon(t *testing.T) {
	s := newSolo(t, 3, compactedAt(10))
	s.pass(soloTimeout)
	s.require(!s.grants(theirs.Round, 10) && s.grants(theirs.Round+1, 10), "it takes a round above the promise")
	s.require(len(s.take(MsgSnapshotOffer)) == 0, "a snapshot is offered without need")
	s.require(!s.grants(9, 9) && len(s.take(MsgSnapshotOffer)) == 1, "a candidate below the snapshot is offered that instead")

	const laggardDelay = 8 * soloTimeout
	for _, led := range []bool{false, true} {
		s = newSolo(t, 3, logOf(100))
		s.pass(soloTimeout / 2)
		if s.hear(0); led {
			s.win(2).pass(soloTimeout)
		}
		s.pass(soloTimeout)
		s.require(s.grants(9, 100-FarBehind), "a candidate that lags a little is refused")
		s.changesAfter(laggardDelay-soloTimeout, "a grant to a candidate far behind", func() bool { return s.grants(9, 99-FarBehind) })
	}
}

func TestOnlyAnswersToThisPreVoteCount(t *testing.T) {
	s := newSolo(t, 5, logOf(1))
	s.Probe().PreVote()
	s.round()
	ballot := s.take(MsgPreVote)[0].Message.Ballot
	answer := func(from NodeID, granted bool, promised uint64) {
		s.get(from, Message{Type: MsgPreVoteAnswer, Ballot: ballot, Granted: granted, Promised: Ballot{Round: promised, Node: 4}})
	}
	answer(3, false, ballot.Round-1)
	s.require(len(s.take(MsgPreVote)) == 0, "a refusal for another reason than the round brings a new pre-vote")
	answer(2, true, ballot.Round)
	s.require(len(s.take(MsgPreVote)) == 0, "a grant brings a new pre-vote")
	answer(3, false, ballot.Round)
	again := s.take(MsgPreVote)
	s.require(len(again) == 4 && again[0].Message.Ballot.Round == ballot.Round+1, "a refusal for the round brings no higher one")
	answer(4, true, 0)
	answer(5, true, 0)
	ballot = again[0].Message.Ballot
	answer(2, true, 0)
	answer(2, true, 0)
	s.require(len(s.take(MsgPrepare)) == 0, "old or repeated grants count")
	answer(3, true, 0)
	s.require(len(s.take(MsgPrepare)) == 4 && s.State().Ballot == ballot, "a majority's grants start no campaign")
	answer(4, true, 0)
	answer(5, true, 0)
	s.require(s.is(RoleCandidate) && s.State().Ballot == ballot, "late grants count in the campaign")
}

func TestEachBallotIsAboveAllThatTheMemberHasSeen(t *testing.T) {
	high := Ballot{Round: 50, Node: 3}
	snapshot, entry := compactedAt(1), logOf(1)
	snapshot.Snapshot.LeaderBallot, entry.Entries[0].Ballot = high, high
	told := newSolo(t, 3, Recovered{})
	told.get(2, Message{Type: MsgNack, Promised: high})
	told.get(2, Message{Type: MsgNack, Promised: theirs})
	for _, s := range []*solo{told, newSolo(t, 3, snapshot), newSolo(t, 3, entry), newSolo(t, 3, Recovered{Promised: high})} {
		s.Probe().Campaign()
		s.require(s.State().Ballot == Ballot{Round: 51, Node: 1}, "not the next round")
	}
}

func TestALeaderLastsOneTimeoutAfterAMajorityLastAnswered(t *testing.T) {
	s := newSolo(t, 5, Recovered{}).win(2, 3)
	s.pass(soloTimeout / 2)
	s.answer(4, 0)
	s.pass(1)
	s.answer(5, 0)
	s.get(5, Message{Type: MsgHeartbeatResponse, Ballot: s.State().Ballot, Sent: soloStart}) // overtaken
	s.get(2, Message{Type: MsgHeartbeatResponse, Ballot: Ballot{Node: 1}, Sent: s.now})      // of another term
	s.pass(soloTimeout - 2)
	s.require(s.Leading() && s.Ready(), "it ends too early")
	s.pass(1)
	s.require(s.is(RoleFollower) && s.State().Leader == 0 && !s.Ready(), "it ends too late")
}

func TestHeartbeatsAreRegular(t *testing.T) {
	s := newSolo(t, 3, Recovered{}).win(2)
	s.require(len(s.take(MsgHeartbeat)) == 2, "no heartbeats at the start of a term")
	for range 3 {
		s.require(s.out.Wake == s.now+soloHeartbeat, "it does not wake for the heartbeat")
		s.changesAfter(soloHeartbeat, "the heartbeat", s.sends(MsgHeartbeat))
	}
}

// Whatever it reads after a pause may be old, but the pause is not held against the others either.
func TestALeaderThatWasPausedNeedsANewMajority(t *testing.T) {
	for _, pause := range []MonotonicTime{soloTimeout / 2, soloTimeout/2 + 1, 10 * soloTimeout} {
		for _, confirmed := range []bool{false, true} {
			s := newSolo(t, 3, Recovered{}).win(2)
			s.now += pause
			s.round()
			s.require(s.is(RoleLeader) && s.Leading() == (pause == soloTimeout/2), fmt.Sprint("after a pause of ", pause))
			switch {
			case confirmed:
				s.answer(2, 0)
				s.require(s.Leading(), "an answer from after the pause does not count")
			case pause > soloTimeout/2:
				s.changesAfter(soloTimeout, "stepping down", func() bool { return s.is(RoleFollower) })
			}
		}
	}
}

func TestAMemberWhoseDiskHangsNeitherLeadsNorStands(t *testing.T) {
	s := newSolo(t, 3, Recovered{}).win(2)
	s.pass(1)
	s.hung = true
	s.choose(1, 0)
	s.require(s.Syncing(), "an entry that is neither durable nor chosen")
	s.pass(soloTimeout / 2)
	s.require(s.Leading(), "a slow disk ends the term")
	s.pass(1)
	s.require(!s.Leading(), "it counts itself although its disk hangs")
	heartbeats, stands := s.sends(MsgHeartbeat), s.sends(MsgPreVote)
	s.pass(5 * soloTimeout)
	s.require(!heartbeats() && !stands() && s.is(RoleFollower), "it keeps the others from electing a leader")
	s.hung = false
	s.pass(2 * soloTimeout)
	s.require(stands(), "it does not stand once the disk is back")
}

// On a slow link heartbeats queue behind the data.
func TestProgressWithMuchDataInFlightCountsAsContact(t *testing.T) {
	const largeInflight = 1 << 20
	for _, tc := range []struct {
		inflight int
		upTo     Slot
		counts   bool
	}{{largeInflight, 2, true}, {largeInflight - 1, 2, false}, {largeInflight, 1, false}} {
		s := newSolo(t, 3, Recovered{}).win(2)
		s.accepted(2, 1)
		s.Propose(make([]byte, tc.inflight-EntryOverhead))
		s.pass(soloTimeout / 2)
		s.accepted(2, tc.upTo)
		left := soloTimeout / 2
		if tc.counts {
			left = soloTimeout
		}
		s.changesAfter(left, fmt.Sprintf("%+v: the end of the term", tc), func() bool { return !s.Leading() })
	}
}

func TestALeaderRaisesItsBallotOnlyIfItStillHasAMajority(t *testing.T) {
	preempt := func(s *solo, round uint64) {
		s.get(3, Message{Type: MsgNack, Ballot: s.State().Ballot, Promised: Ballot{Round: round, Node: 3}})
	}
	raised := func(s *solo) bool {
		return s.is(RoleCandidate) && s.State().Ballot.Round == 10 && s.State().Leader == 0
	}
	s := newSolo(t, 3, Recovered{}).win(2)
	preempt(s, 0)
	s.pass(1)
	s.answer(2, 0)
	s.require(s.Leading(), "a lower promise preempts it")
	s.pass(1)
	asks := s.sends(MsgHeartbeat)
	preempt(s, 9)
	s.require(s.Leading() && asks(), "it does not ask the others at once")
	asked := s.now
	s.pass(5)
	s.require(!asks(), "it asks in every round")
	s.get(2, Message{Type: MsgHeartbeatResponse, Ballot: s.State().Ballot, Sent: asked})
	s.require(raised(s), "a majority has answered since")

	for _, led := range []MonotonicTime{soloTimeout - 1, soloTimeout} {
		s = newSolo(t, 3, Recovered{}).win(2)
		s.pass(soloTimeout / 2)
		s.answer(2, 0)
		s.pass(led - soloTimeout/2)
		preempt(s, 9)
		s.require(raised(s) == (led == soloTimeout), "only an established leader need not ask")
	}
}

func TestATransferAsksEachFollowerThatHasCaughtUpInTurn(t *testing.T) {
	s := newSolo(t, 5, Recovered{}).win(2, 3)
	s.accepted(4, 1) // but it answers no heartbeat
	answerAll := func() { s.answer(2, 1); s.answer(3, 0); s.answer(5, 1) }
	answerAll()
	s.TransferLeadership()
	s.round()
	for _, want := range []NodeID{2, 5, 2, 5} {
		asked := s.take(MsgTransferLeadership)
		s.require(len(asked) == 1 && asked[0].To == want, fmt.Sprintf("it asks %v, not member %d", asked, want))
		s.TransferLeadership() // does not prolong it
		s.passWith(soloTimeout/2-1, answerAll)
		s.require(len(s.take(MsgTransferLeadership)) == 0 && s.TransferringLeadership() && !s.Ready(), "it does not wait for the successor")
		s.pass(1)
	}
	s.require(!s.TransferringLeadership() && s.Ready() && len(s.take(MsgTransferLeadership)) == 0, "it does not resume")
}

func TestATransferPrefersTheFollowerThatHasBeenUpLongest(t *testing.T) {
	for young, old := range map[NodeID]NodeID{2: 3, 3: 2} {
		for lag, want := range map[MonotonicTime]NodeID{0: old, soloHeartbeat - 1: old, soloHeartbeat: young} {
			s := voterSolo(t).win(2, 3)
			s.pass(1)
			s.meet(helloOf(young, func(h *Hello) { h.History[0], h.Self = h.Self.Process, LastSeen{Incarnation: 2, Process: 99, Last: 1} }))
			s.pass(1)
			s.meet(helloOf(old)) // the same process again
			s.answer(young, 1)
			s.answer(old, 0)
			s.TransferLeadership()
			s.round()
			s.pass(lag)
			s.answer(old, 1)
			s.round()
			asked := s.take(MsgTransferLeadership)
			s.require(len(asked) == 1 && asked[0].To == want, fmt.Sprintf("with a lag of %d it asks %v, not member %d", lag, asked, want))
		}
	}
}

func TestALeaderDoesNotPreemptItsSuccessor(t *testing.T) {
	for has, isAsked := range []bool{false, true} {
		s := newSolo(t, 3, Recovered{}).win(2)
		s.answer(2, Slot(has))
		s.TransferLeadership()
		s.round()
		s.get(2, Message{Type: MsgNack, Ballot: s.State().Ballot, Promised: theirs})
		s.answer(3, 0)
		s.require(s.is(RoleLeader) == isAsked, "it yields exactly if it has asked a member to take over")
	}
}

func TestOnlyTheLeaderOfAClusterHandsOver(t *testing.T) {
	alone, s := newSolo(t, 1, Recovered{}), newSolo(t, 3, logOf(1))
	s.hear(1)
	for _, s := range []*solo{alone, s} {
		s.TransferLeadership()
		s.require(!s.TransferringLeadership(), "a transfer has begun")
	}
	s.get(3, Message{Type: MsgTransferLeadership, Ballot: theirs})
	s.get(2, Message{Type: MsgTransferLeadership, Ballot: Ballot{Round: 1, Node: 2}})
	s.require(s.is(RoleFollower), "it takes over from one that is not its leader")
	s.get(2, Message{Type: MsgTransferLeadership, Ballot: theirs})
	s.require(s.is(RoleCandidate) && s.State().Leader == 0, "it does not take over")
}

// A new leader goes on from its predecessor's clock, less the drift, if it has seen that lately.
func TestWhereANewLeadersLogTimeBegins(t *testing.T) {
	const logged, heard LogTime = 7, 1000
	lessDrift := func(d MonotonicTime) LogTime { return LogTime(d / 1_001_000 * 999_000) }
	for _, tc := range []struct {
		of   Ballot
		ago  MonotonicTime
		want LogTime
	}{
		{theirs, 0, heard},
		{theirs, 2 * soloTimeout, heard + lessDrift(2*soloTimeout)},
		{theirs, 2*soloTimeout + 1, logged},
		{Ballot{Round: 6, Node: 2}, 0, logged}, // whose first entry the log does not have
	} {
		rec := logOf(1)
		rec.Commit, rec.Entries[0].Stamp = 0, logged
		s := newSolo(t, 3, rec)
		s.get(2, Message{Type: MsgHeartbeat, Ballot: tc.of, Stamp: heard})
		s.pass(tc.ago)
		s.win(3)
		s.require(s.LogTime(s.now) == tc.want && s.LogTime(s.now+5) == tc.want+5, fmt.Sprintf("%+v: it begins at %d", tc, s.LogTime(s.now)))
		s.require(s.MonoAt(0) == s.now && s.MonoAt(tc.want+5) == s.now+5, "MonoAt is not the inverse")
	}
	for _, stepsDown := range []bool{false, true} {
		s := newSolo(t, 3, Recovered{}).win(2)
		s.pass(soloTimeout - 1)
		if stepsDown {
			s.pass(1)
		}
		s.require(s.win(2).LogTime(s.now) == LogTime(s.now-soloStart), "a leader that follows itself loses time")
	}
}

func TestAMemberHasCaughtUpOnceItHasAllThatItsLeaderAnnounced(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	accept := func(slot Slot) {
		s.get(2, Message{Type: MsgAccept, Ballot: theirs, Slot: slot - 1, Commit: slot, Entries: theirEntries(slot, slot, 0)})
	}
	s.require(!s.CaughtUp(), "without a leader")
	s.hear(0)
	s.require(!s.CaughtUp(), "without the leader's first entry")
	accept(1)
	s.hear(2)
	s.hear(1) // overtaken
	s.require(!s.CaughtUp() && s.State().Heard == 2, "without an announced entry")
	accept(2)
	s.require(s.CaughtUp(), "with everything")
	s.pass(2 * soloTimeout)
	s.require(!s.CaughtUp(), "as a candidate")
	s.win(2)
	s.require(!s.CaughtUp(), "as a leader without its first entry")
	s.accepted(2, 3)
	s.require(s.CaughtUp(), "as a leader")

	s = newSolo(t, 3, Recovered{})
	accept(1)
	s.require(!s.CaughtUp(), "without a heartbeat")
}

func TestAMemberWakesForTheEarliestOfItsTimers(t *testing.T) {
	for _, pause := range []MonotonicTime{soloHeartbeat / 2, 2 * soloHeartbeat} {
		s := newSolo(t, 3, Recovered{}, func(c *Config) { c.SnapshotBytes, c.SnapshotPause = 1, pause }).win(2)
		s.accepted(2, 1)
		s.SnapshotChunk([]byte{1}, false)
		s.round()
		s.require(s.out.Wake == s.now+min(pause, soloHeartbeat), "with a snapshot's pause and a heartbeat")
	}
	s := newSolo(t, 3, Recovered{})
	s.Probe().Campaign()
	s.round()
	s.Step(2, &Message{Type: MsgPromise, Ballot: s.State().Ballot, Slot: 1})
	s.Take(&s.out)
	s.require(s.out.Wake == s.now, "with a majority's promises")
}
