package consensus_test

import (
	"slices"
	"testing"

	. "ticketing/consensus"
)

// solo is one real member, number 1, whose peers, disk and clock are the test. So a rule about
// time can be stated to the nanosecond, and one about messages for any message.
type solo struct {
	*Core
	t        *testing.T
	now      MonotonicTime
	out      Output
	hung     bool // the disk syncs nothing
	unsynced uint64
	sent     []Send
	writes   []Write
	reads    []ChunkRead
	restores []Restore
	wanted   int // snapshots
	hellos   int // times that it has asked for its hello to be sent
}

const (
	soloTimeout   MonotonicTime = second
	soloHeartbeat               = soloTimeout / 10
	soloStart                   = 100 * soloTimeout
)

// theirs is the ballot of member 2 as the leader.
var theirs = Ballot{Round: 5, Node: 2}

func newSolo(t *testing.T, members int, rec Recovered, change ...func(*Config)) *solo {
	cfg := Config{Node: 1, List: Founders(members), Heartbeat: soloHeartbeat, ElectionTimeout: soloTimeout}
	for _, f := range change {
		f(&cfg)
	}
	s := &solo{Core: New(cfg, rec, soloStart), t: t, now: soloStart}
	s.round()
	return s
}

// round ends a round, and those that follow from the disk's answer.
func (s *solo) round() {
	s.Tick(s.now)
	s.Take(&s.out)
	s.sent, s.writes = append(s.sent, s.out.Sends...), append(s.writes, s.out.Writes...)
	s.reads, s.restores = append(s.reads, s.out.Reads...), append(s.restores, s.out.Restores...)
	if s.out.WantSnapshot {
		s.wanted++
	}
	if s.out.Hello {
		s.hellos++
	}
	if n := len(s.out.Writes); n > 0 {
		s.unsynced = s.out.Writes[n-1].Seq
	}
	if s.unsynced != 0 && !s.hung {
		s.Persisted(s.unsynced)
		s.unsynced = 0
		s.round()
	}
}

func (s *solo) get(from NodeID, m Message) {
	s.Step(from, &m)
	s.round()
}

// pass lets d pass in rounds that are too close to look like a pause.
func (s *solo) pass(d MonotonicTime) {
	for end := s.now + d; s.now < end; {
		s.now = min(s.now+soloHeartbeat, end)
		s.round()
	}
}

// passWith is pass with something that happens in each round.
func (s *solo) passWith(d MonotonicTime, f func()) {
	for end := s.now + d; s.now < end; f() {
		s.pass(min(soloHeartbeat, end-s.now))
	}
}

// changesAfter checks that cond, which is false, becomes true exactly d from now.
func (s *solo) changesAfter(d MonotonicTime, what string, cond func() bool) {
	s.t.Helper()
	s.pass(d - 1)
	s.require(!cond(), what+": too early")
	s.pass(1)
	s.require(cond(), what+": too late")
}

func (s *solo) require(ok bool, what string) {
	s.t.Helper()
	if !ok {
		s.t.Fatalf("%s\nat %d: %s", what, s.now-soloStart, s.Probe())
	}
}

// take returns and forgets the messages of one type that were sent.
func (s *solo) take(kind MessageType) (taken []Send) {
	s.sent = slices.DeleteFunc(s.sent, func(send Send) bool {
		if send.Message.Type == kind {
			taken = append(taken, send)
		}
		return send.Message.Type == kind
	})
	return taken
}

func (s *solo) sends(kind MessageType) func() bool {
	s.take(kind)
	return func() bool { return len(s.take(kind)) > 0 }
}

func (s *solo) is(role Role) bool { return s.State().Role == role }

// logOf returns a log of member 2's term, all of it chosen.
func logOf(last Slot) Recovered {
	return Recovered{Promised: theirs, Commit: last, Entries: theirEntries(1, last, 0)}
}

func theirEntries(first, last Slot, size int) (entries []Entry) {
	payload := make([]byte, size)
	for slot := first; slot <= last; slot++ {
		entries = append(entries, Entry{Slot: slot, Ballot: theirs, Origin: theirs, Kind: KindCommands, Payload: payload})
		if slot == 1 {
			entries[0].Kind = KindLeaderStart
		}
	}
	return entries
}

// compactedAt returns a store of member 2's term that has only a snapshot.
func compactedAt(slot Slot) Recovered {
	return Recovered{Promised: theirs, Snapshot: &SnapshotMeta{Gen: 1, Slot: slot, LeaderBallot: theirs, Chunks: 2, Bytes: 2}}
}

// hear delivers a heartbeat of member 2.
func (s *solo) hear(commit Slot) {
	s.get(2, Message{Type: MsgHeartbeat, Ballot: theirs, Commit: commit})
}

// win makes the member the leader, with promises that add nothing to its log.
func (s *solo) win(voters ...NodeID) *solo {
	s.t.Helper()
	s.Probe().Campaign()
	s.round()
	prepare := s.take(MsgPrepare)[0].Message
	for _, n := range voters {
		s.Step(n, &Message{Type: MsgPromise, Ballot: prepare.Ballot, Slot: prepare.Slot, Last: prepare.Slot - 1, Sent: prepare.Sent})
	}
	s.round()
	s.require(s.Leading(), "a majority's promises do not elect it")
	return s
}

// answer delivers a member's response to a heartbeat of this instant.
func (s *solo) answer(from NodeID, has Slot) {
	s.get(from, Message{Type: MsgHeartbeatResponse, Ballot: s.State().Ballot, Slot: has, Sent: s.now})
}

func (s *solo) accepted(from NodeID, upTo Slot) {
	s.get(from, Message{Type: MsgAccepted, Ballot: s.State().Ballot, Slot: upTo})
}

// choose proposes entries, which member 2 accepts.
func (s *solo) choose(entries, size int) {
	payload := make([]byte, size)
	for range entries {
		slot := s.Propose(payload)
		s.round()
		s.accepted(2, slot)
	}
}

func (s *solo) follower(n NodeID) Follower {
	f, _ := s.Follower(n)
	return f
}
