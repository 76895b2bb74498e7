package consensus_test

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"weak"

	. "ticketing/consensus"
)

// streamed returns and forgets the Accepts: "3-5" for one with entries, and "c5" for one that only
// has a commit index.
func (s *solo) streamed(to NodeID) string {
	var list []string
	for _, send := range s.take(MsgAccept) {
		switch m := send.Message; {
		case send.To != to:
		case len(m.Entries) == 0:
			list = append(list, fmt.Sprint("c", m.Commit))
		default:
			list = append(list, fmt.Sprint(m.Slot+1, "-", m.Slot+Slot(len(m.Entries))))
		}
	}
	return fmt.Sprint(list)
}

func (s *solo) expectStream(to NodeID, want, what string) {
	s.t.Helper()
	got := s.streamed(to)
	s.require(got == want, fmt.Sprintf("%s: member %d is sent %s, want %s", what, to, got, want))
}

func TestALiveFollowerIsSentEachEntryAndEachCommitIndexOnce(t *testing.T) {
	s := newSolo(t, 3, Recovered{}, func(c *Config) { c.Limits.MessageBytes = 2 * EntryOverhead }).win(2)
	s.choose(4, 0)
	s.expectStream(3, "[]", "before it has answered")
	s.answer(3, 0)
	s.expectStream(3, "[1-2 3-4 5-5]", "once it has")
	s.choose(1, 0)
	s.accepted(3, 5)
	s.expectStream(3, "[6-6]", "while an Accept is in flight")
	s.accepted(3, 6)
	s.round()
	s.expectStream(3, "[c6]", "once none is")
	s.answer(3, 6)
	s.passWith(soloTimeout-1, func() { s.answer(2, 6) })
	s.Propose(nil)
	s.round()
	s.pass(1)
	s.Propose(nil)
	s.round()
	s.expectStream(3, "[7-7]", "until it has been silent for a timeout")
}

func TestAStreamIsRewoundOncePerLoss(t *testing.T) {
	s := newSolo(t, 3, Recovered{}).win(2, 3)
	s.choose(4, 0)
	s.streamed(3)
	ballot, lost := s.State().Ballot, s.now
	nack := func(b Ballot, slot Slot, sent MonotonicTime) {
		s.get(3, Message{Type: MsgNack, Ballot: b, Slot: slot, Sent: sent})
	}
	s.pass(1)
	nack(Ballot{Node: 1}, 2, lost)
	nack(ballot, 0, lost)
	nack(ballot, 6, lost)
	s.expectStream(3, "[]", "after Nacks that name no loss in this term")
	nack(ballot, 2, lost)
	s.expectStream(3, "[2-5]", "after a loss")
	s.require(s.follower(3).Has == 1 && s.Progress(3).Inflight() == 1, "what was lost still counts")
	nack(ballot, 2, lost)
	s.expectStream(3, "[]", "after another Nack for that loss")
	nack(ballot, 5, s.now)
	s.expectStream(3, "[5-5]", "after the next loss")
}

func TestAStreamHasAsMuchInFlightAsItsLimitsAllow(t *testing.T) {
	for size, window := range map[int]int{0: MaxStreamMessages, MaxStreamBytes/8 - EntryOverhead: 8} {
		s := newSolo(t, 3, Recovered{}).win(2, 3)
		s.accepted(3, 1)
		s.choose(window+2, size)
		s.require(s.Progress(3).Inflight() == window, fmt.Sprint(s.Progress(3).Inflight(), " Accepts are in flight"))
	}
	const entries, size = 8, MaxStreamBytes/8 - EntryOverhead
	s := newSolo(t, 3, Recovered{}).win(2, 3)
	s.accepted(3, 1)
	s.choose(entries+2, size)
	s.streamed(3)
	s.accepted(3, 2)
	s.expectStream(3, "[10-10]", "after one acknowledgement")
	s.get(3, Message{Type: MsgNack, Ballot: s.State().Ballot, Slot: 10, Sent: s.now})
	s.expectStream(3, "[10-10 11-11]", "after a rewind")
}

func TestALeaderProposesUpToItsLimits(t *testing.T) {
	for size, want := range map[int]int{0: MaxInflight, MaxInflightBytes/8 - EntryOverhead: 8, MaxPayload: 8} {
		s := newSolo(t, 3, Recovered{}).win(2)
		s.accepted(2, 1)
		proposed := 0
		for payload := make([]byte, size); s.Ready(); proposed++ {
			s.Propose(payload)
		}
		s.require(proposed == want, fmt.Sprint(proposed, " entries of ", size, " bytes"))
	}
}

// The limit is on the entries that are in memory and not yet applied, however they got there or went.
func TestOnlyUnappliedEntriesUseUpTheLimit(t *testing.T) {
	const size = MaxInflightBytes/8 - EntryOverhead
	room := func(s *solo) (entries int) {
		for s.win(3); s.Ready(); entries++ {
			s.Propose(make([]byte, size))
		}
		return entries
	}
	recovered := Recovered{Promised: theirs, Entries: theirEntries(1, 4, size)}
	s := newSolo(t, 3, recovered)
	s.require(room(s) == 4, "after a recovery")
	for slot, want := range map[Slot]int{2: 6, 4: 8, 9: 8} {
		s = newSolo(t, 3, recovered)
		s.download(SnapshotMeta{Slot: slot, LeaderBallot: theirs, Chunks: 1, Bytes: 1})
		s.require(room(s) == want, fmt.Sprint("after a snapshot at slot ", slot))
	}
}

func TestAFollowerAcknowledgesEachPositionOnceAndAsksForWhatItLacks(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	expect := func(m Message, want string) {
		t.Helper()
		m.Ballot, s.sent = theirs, nil
		s.get(2, m)
		var got []string
		for _, send := range s.sent {
			name := map[MessageType]string{MsgAccepted: "accepted", MsgNack: "lacks", MsgHeartbeatResponse: "has"}[send.Message.Type]
			got = append(got, fmt.Sprint(name, " ", send.Message.Slot))
		}
		s.require(fmt.Sprint(got) == want, fmt.Sprintf("it answers %v, want %s", got, want))
	}
	expect(Message{Type: MsgAccept, Entries: theirEntries(1, 2, 0)}, "[accepted 2]")
	s.writes = nil
	expect(Message{Type: MsgAccept, Entries: theirEntries(1, 2, 0)}, "[]")
	s.require(len(s.writes) == 0, "a repeated Accept is written again")
	expect(Message{Type: MsgAccept, Slot: 3, Entries: theirEntries(4, 4, 0)}, "[lacks 3]")
	expect(Message{Type: MsgHeartbeat, Slot: 2}, "[has 2]")
	expect(Message{Type: MsgHeartbeat, Slot: 3}, "[has 2 lacks 3]")
	s.hung = true
	expect(Message{Type: MsgAccept, Slot: 2, Entries: theirEntries(3, 4, 0)}, "[]")
	expect(Message{Type: MsgHeartbeat, Slot: 4, Commit: 3}, "[has 3]")
}

func TestAMessageOfALowerBallotIsRefusedAndChangesNothing(t *testing.T) {
	low := Ballot{Round: 4, Node: 3}
	for _, kind := range []MessageType{MsgPrepare, MsgAccept, MsgHeartbeat} {
		s := newSolo(t, 3, Recovered{Promised: theirs, Entries: theirEntries(1, 1, 0)})
		s.hear(0)
		before := s.State()
		s.sent = nil
		s.get(3, Message{Type: kind, Ballot: low, Slot: 1, Commit: 1, Sent: 7})
		want := Send{To: 3, Message: Message{Type: MsgNack, Ballot: low, Promised: theirs, Sent: 7}}
		s.require(fmt.Sprint(s.sent) == fmt.Sprint([]Send{want}) && s.State() == before, fmt.Sprint("it answers ", s.sent))
	}
}

func TestAMemberThatPromisesNamesNoLeader(t *testing.T) {
	s := newSolo(t, 3, logOf(1))
	s.hear(1)
	s.get(2, Message{Type: MsgPrepare, Ballot: theirs, Slot: 1})
	s.require(s.State().Leader == 2, "a repeated Prepare of its leader makes it forget that")
	s.get(3, Message{Type: MsgPrepare, Ballot: Ballot{Round: 6, Node: 3}, Slot: 1})
	s.require(s.State().Leader == 0, "it still names the old leader")
}

func TestWritesAreFewAndBounded(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	s.get(2, Message{Type: MsgAccept, Ballot: theirs, Commit: 1, Entries: theirEntries(1, 9, MaxWriteBytes/4-EntryOverhead)})
	s.hear(2)
	s.get(2, Message{Type: MsgAccept, Ballot: theirs, Slot: 9, Entries: theirEntries(10, 10, 0)})
	s.get(2, Message{Type: MsgAccept, Ballot: theirs, Slot: 10, Entries: theirEntries(11, 11, 0)})
	var got [][2]int
	for _, w := range s.writes {
		got = append(got, [2]int{len(w.Entries), int(w.Commit)})
	}
	if want := [][2]int{{4, 0}, {4, 0}, {1, 1}, {1, 2}, {1, 0}}; !slices.Equal(got, want) {
		t.Errorf("the writes have %v entries and commit hints, want %v", got, want)
	}
}

func TestAFollowerReportsChosenEntriesOnlyWhileItsDiskIsNotTooFarBehind(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	const size = MaxUnsyncedBytes/16 - EntryOverhead
	reports := func(first, last Slot) Slot {
		s.get(2, Message{Type: MsgAccept, Ballot: theirs, Slot: first - 1, Entries: theirEntries(first, last, size)})
		s.hear(last)
		return s.take(MsgHeartbeatResponse)[0].Message.Slot
	}
	reports(1, 2)
	s.hung = true
	s.require(reports(3, 18) == 18 && reports(19, 19) == 2, "the limit is elsewhere")
}

// Applied entries below the snapshot stay up to one size in any case, and up to another for a live follower.
func TestHowMuchOfTheLogStaysInMemory(t *testing.T) {
	const kept, awaited = 3, 6
	s := newSolo(t, 3, Recovered{}, func(c *Config) {
		c.SnapshotBytes, c.Limits = 1<<20, Limits{KeptBytes: kept * EntryOverhead, AwaitedBytes: awaited * EntryOverhead}
	}).win(2, 3)
	s.choose(9, 0)
	s.require(s.Probe().First() == 1, "entries above the snapshot are dropped")
	s.snapshot(1)
	s.require(s.Probe().First() == 11-awaited, "for a follower that lacks everything")
	s.accepted(3, 5)
	s.require(s.Probe().First() == 6, "for a follower that lacks some")
	s.passWith(soloTimeout, func() { s.answer(2, 10) })
	s.require(s.Probe().First() == 11-kept, "for nobody")

	s.sent = nil
	s.answer(3, 5)
	s.get(3, Message{Type: MsgNack, Ballot: s.State().Ballot, Slot: 10 - kept, Sent: s.now})
	s.answer(3, 5)
	s.require(len(s.take(MsgSnapshotOffer)) == 2 && s.streamed(3) == "[]", "a follower that needs a dropped entry is offered the snapshot")
	s.get(3, Message{Type: MsgAccepted, Ballot: s.State().Ballot, Slot: 10 - kept})
	s.get(3, Message{Type: MsgNack, Ballot: s.State().Ballot, Slot: 11 - kept, Sent: s.now})
	s.require(len(s.take(MsgSnapshotOffer)) == 0 && s.streamed(3) == "[8-10 8-10]", "one that needs the first in memory is sent that")
}

// catchingUp returns a leader whose member 3 has just answered for the first time, and is so many entries behind.
func catchingUp(t *testing.T, behind int) *solo {
	s := newSolo(t, 3, Recovered{}, func(c *Config) { c.Limits.CatchUpRate = MinPiecesPerSecond * (2*EntryOverhead - 1) }).win(2)
	s.choose(behind-1, 0)
	s.answer(3, 0)
	return s
}

func TestTheRateLimitIsForAFollowerThatIsFarBehindAndNotNeeded(t *testing.T) {
	catchingUp(t, FarBehind+1).expectStream(3, "[1-33]", "a little behind")
	s := catchingUp(t, 100)
	s.expectStream(3, "[c100]", "far behind")
	for _, want := range []string{"[1-2]", "[3-4]"} {
		wait := s.out.Wake - s.now
		s.require(wait >= second/MinPiecesPerSecond && wait < second/(MinPiecesPerSecond-1), fmt.Sprint("the next piece is due in ", wait))
		s.pass(wait - 2)
		s.expectStream(3, "[]", "before the piece is due")
		s.now += 2 + second/MinPiecesPerSecond/(2*EntryOverhead-1) // credit comes in whole bytes
		s.round()
		s.expectStream(3, want, "when it is due")
	}
	s.now += soloTimeout / 2
	s.round()
	s.expectStream(3, "[5-6]", "after a late round")
	s.choose(3, 0)
	s.expectStream(3, "[7-8 9-10 11-12]", "while the log grows")
	s.passWith(soloTimeout/2, func() { s.answer(3, 0) })
	s.require(s.Progress(3).Next() == 104, "it is not sent everything once it is needed for a majority")
}

func TestOnlyOtherFollowersThatAreNearlyUpToDateMakeOneDispensable(t *testing.T) {
	for _, tc := range []struct {
		third   Message
		limited bool
	}{
		{Message{Slot: 100 - FarBehind}, true},
		{Message{Slot: 99 - FarBehind}, false},
		{Message{Slot: 100, Learner: true}, false},
	} {
		s := newSolo(t, 5, Recovered{}).win(2, 3)
		for slot := Slot(1); slot < 100; slot = s.Propose(nil) {
			s.round()
			s.accepted(2, slot)
			s.accepted(5, slot) // but it answers no heartbeat
		}
		tc.third.Type, tc.third.Ballot = MsgAccepted, s.State().Ballot
		s.get(3, tc.third)
		s.answer(4, 0)
		s.require((s.Progress(4).Next() == 1) == tc.limited, fmt.Sprintf("beside %+v", tc.third))
	}
}

// Credit is earned only while the follower is far behind, and the leader wakes when the first has enough.
func TestEachFollowerEarnsItsOwnCredit(t *testing.T) {
	s := newSolo(t, 5, Recovered{}, func(c *Config) { c.Limits.CatchUpRate = second / 1000 }).win(2, 3)
	for slot := Slot(1); slot < 100; slot = s.Propose(nil) {
		s.round()
		s.accepted(2, slot)
		s.accepted(3, slot)
	}
	s.answer(5, 0)
	due := s.out.Wake
	s.pass(5000)
	s.answer(4, 0)
	s.require(s.out.Wake == due, "a follower that comes later moves the wake")
	s.pass(due - s.now)
	s.require(s.Progress(5).Next() > 1 && s.Progress(4).Next() == 1 && s.out.Wake-(due+5000) <= 1, "each is not served at its time")

	s.accepted(4, 99)
	s.pass(soloHeartbeat)
	s.get(4, Message{Type: MsgNack, Ballot: s.State().Ballot, Slot: 1, Sent: s.now})
	s.require(s.Progress(4).Next() == 1, "it has earned credit while it was up to date")
}

// A server runs for months, so nothing may be kept for each entry, write or ballot.
func TestNothingIsKeptOfWhatHasLeftTheLog(t *testing.T) {
	s := newSolo(t, 3, Recovered{}, func(c *Config) { c.SnapshotBytes, c.Limits.KeptBytes = 1<<20, 1 }).win(2, 3)
	var payloads []weak.Pointer[[1000]byte]
	for range 5 { // more at a time than later rounds overwrite
		payload := new([1000]byte)
		payloads = append(payloads, weak.Make(payload))
		s.Propose(payload[:])
	}
	s.round()
	s.accepted(2, 6)
	s.accepted(3, 6)
	s.snapshot(1)
	s.sent, s.writes = nil, nil
	runtime.GC()
	s.require(s.LogCount() == 0, "an entry that nobody needs is in the log")
	s.require(!slices.ContainsFunc(payloads, func(p weak.Pointer[[1000]byte]) bool { return p.Value() != nil }), "a payload is still in memory")

	elements := func() int { return countElements(reflect.ValueOf(s.Core).Elem()) }
	var first int
	for i := range 10 {
		s.win(2).accepted(2, s.State().Last)
		s.snapshot(1)
		s.round()
		if i == 1 {
			first = elements()
		}
	}
	s.require(elements() <= first, fmt.Sprintf("the core has %d elements after 2 terms and snapshots, and %d after 10", first, elements()))
}

// countElements counts those of all slices and maps in v, without following pointers.
func countElements(v reflect.Value) (n int) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			n += countElements(v.Field(i))
		}
	case reflect.Slice:
		for i := range v.Len() {
			n += 1 + countElements(v.Index(i))
		}
	case reflect.Map:
		n = v.Len()
	}
	return n
}

func TestTheDurableWriteNeitherGoesBackNorPassesThoseHandedOut(t *testing.T) {
	s := newSolo(t, 3, Recovered{}).win(2)
	s.Propose(nil)
	for ahead, valid := range []bool{false, true, false} {
		func() {
			defer func() { s.require((recover() == nil) == valid, fmt.Sprint("case ", ahead)) }()
			s.Persisted(s.NewestWrite() - 2 + uint64(ahead))
		}()
	}
}

func TestAPromiseCountsOnlyIfItsPartsAnswerThePrepareAndAgree(t *testing.T) {
	s := newSolo(t, 3, Recovered{Promised: theirs})
	s.Probe().Campaign()
	part := func(from, last, slot Slot) {
		s.get(2, Message{Type: MsgPromise, Ballot: s.State().Ballot, Slot: from, Last: last, Entries: theirEntries(slot, slot, 0)})
	}
	part(2, 1, 1)
	part(1, 2, 1)
	part(1, 3, 2)
	s.require(s.is(RoleCandidate), "a wrong part counts")
	part(1, 2, 2)
	s.require(s.is(RoleLeader), "the right parts do not")
}
