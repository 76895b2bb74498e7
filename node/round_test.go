package node

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/node/exchange"
)

func TestNothingOfOneRoundIsLeftInTheOutputOfTheNext(t *testing.T) {
	r := newReplica(t)
	out := Output{
		Writes: make([]consensus.Write, 1), Sends: make([]consensus.Send, 1), Reads: make([]consensus.ChunkRead, 1),
		Redials: make([]consensus.NodeID, 1), Copies: make([]consensus.Copy, 1), Applied: make([]consensus.Chosen, 1),
		Hello: true, Leader: 9, Wake: 9, Idle: true, Err: ErrNotServing,
	}
	var fresh Output
	r.node.EndRound(r.now, &out)
	r.node.EndRound(r.now, &fresh)
	if fmt.Sprint(out) != fmt.Sprint(fresh) {
		t.Errorf("got %+v, want %+v", out, fresh)
	}
}

// work describes what a round has asked for, or is empty.
func (o *Output) work() string {
	if len(o.Writes)+len(o.Sends)+len(o.Redials) == 0 {
		return ""
	}
	return fmt.Sprintf("%d writes, %d messages and %d redials", len(o.Writes), len(o.Sends), len(o.Redials))
}

// An idle node sleeps until Wake. So a round before then must find nothing to do, and the round
// at that time something, or the server would be late or wake for nothing.
func TestAStandaloneServerWakesExactlyWhenThereIsWork(t *testing.T) {
	for _, lazy := range []bool{false, true} {
		r := newReplica(t, func(c *Config) { c.Settings.TakeOverExpired = lazy })
		c := r.open(edge.V2{})
		for i, lease := range []uint16{1, 4, 7, 9} {
			r.now += second / 4
			r.acquire(c, fmt.Sprint(i), 0, lease, 1)
			r.acquire(c, fmt.Sprint(i), uint16(i%3), 2, 2)
			r.acquire(c, "0", 3, 1, uint64(3+i))
			r.settle()
		}
		for rounds := 0; r.out.Wake != 0; rounds++ {
			wake := r.out.Wake
			r.now = wake - 1
			if r.flush(); r.out.work() != "" || r.out.Wake != wake || rounds > 50 {
				t.Fatalf("lazy %t: before the wake at %d: %s, and a wake at %d", lazy, wake, r.out.work(), r.out.Wake)
			}
			r.now = wake
			if r.flush(); r.out.work() == "" {
				t.Fatalf("lazy %t: it wakes for nothing at %d", lazy, wake)
			}
			r.settle()
		}
		if keys := r.node.Status().Keys; keys > 0 {
			t.Errorf("lazy %t: it sleeps with %d keys", lazy, keys)
		}
	}
}

func TestALeaseIsSweptAtTheFirstSweepFromItsEndOn(t *testing.T) {
	for late, sweep := range map[consensus.MonotonicTime]consensus.MonotonicTime{0: sweepInterval, 1: 2 * sweepInterval} {
		r := newReplica(t)
		began := r.now
		r.now += late
		r.acquire(r.open(edge.V2{}), "k", 0, uint16(sweepInterval/second), 1)
		r.settle()
		r.pass(began + sweep - 1 - r.now)
		before := r.node.Status().Keys
		if r.pass(1); before != 1 || r.node.Status().Keys != 0 {
			t.Errorf("granted at %d: %d keys before the sweep, and %d after", late, before, r.node.Status().Keys)
		}
	}
}

func TestAMemberOfAClusterDoesNothingBeforeItsWake(t *testing.T) {
	s := newSuccession(t)
	s.cut = 6 - s.old.id() - s.next.id()
	s.old.acquire(s.v2, "held", 1, 1, 4)
	s.old.acquire(s.v2, "short", 0, 1, 5)
	s.wait(0)
	for end := s.old.now + 3*second; s.old.now < end; {
		wake := min(s.replicas[0].out.Wake, s.replicas[1].out.Wake, s.replicas[2].out.Wake)
		if wake <= s.old.now {
			t.Fatalf("at %d, a member with nothing to do asks for a round at %d", s.old.now, wake)
		}
		for _, r := range s.replicas {
			r.now = wake - 1
			r.flush()
			if len(r.out.Writes)+len(r.out.Redials) > 0 {
				t.Fatalf("node %d has %s before the wake at %d", r.id(), r.out.work(), wake)
			}
			r.now = wake
		}
		s.wait(0)
	}
}

func TestANodeThatCannotReadItsLogOrASnapshotSaysSoAndAppliesNoMore(t *testing.T) {
	leader := consensus.Ballot{Round: 9, Node: 2}
	entry := func(slot consensus.Slot, kind consensus.Kind, payload []byte) consensus.Entry {
		return consensus.Entry{Slot: slot, Ballot: leader, Origin: leader, Kind: kind, Payload: payload}
	}
	start := entry(1, consensus.KindLeaderStart, lock.AppendSettings(nil, settings()))
	accept := func(first, second consensus.Entry) []consensus.Message {
		acquire := entry(3, consensus.KindCommands, lock.AppendAcquire(nil, 1, 1, 0, 60, []byte("k")))
		return []consensus.Message{{Type: consensus.MsgAccept, Ballot: leader, Commit: 3, Entries: []consensus.Entry{first, second, acquire}}}
	}
	meta := consensus.SnapshotMeta{Slot: 9, Chunks: 2, Bytes: 2}
	oneChunk := consensus.SnapshotMeta{Slot: 9, Chunks: 1, Bytes: 1}
	for want, messages := range map[string][]consensus.Message{
		"slot 1 of the log": accept(entry(1, consensus.KindLeaderStart, nil), entry(2, consensus.KindCommands, nil)),
		"log entry 2":       accept(start, entry(2, consensus.KindCommands, lock.EncodeUpgrade(lock.Version+1))),
		"chunk 0": {
			{Type: consensus.MsgSnapshotOffer, Meta: meta},
			{Type: consensus.MsgChunk, Meta: meta, Data: []byte{1}},
			{Type: consensus.MsgChunk, Meta: meta, Index: 1, Data: []byte{1}},
		},
		// After the last chunk, the node would go on to build the table.
		"chunk 0 of the leader's snapshot": {
			{Type: consensus.MsgSnapshotOffer, Meta: oneChunk},
			{Type: consensus.MsgChunk, Meta: oneChunk, Data: []byte{1}},
		},
	} {
		r := newTrio(t).replicas[0]
		for _, m := range messages {
			r.node.Message(2, &m)
		}
		r.flush()
		if r.node.upgrade.applied {
			t.Errorf("%s: it prepares a snapshot of a table that has missed an entry", want)
		}
		if !strings.HasPrefix(fmt.Sprint(r.out.Err), want) || r.node.Status().Keys != 0 {
			t.Errorf("got %v and %d keys, want %q", r.out.Err, r.node.Status().Keys, want)
		}
	}
	for want, chunks := range map[string][][]byte{"snapshot at slot 9: chunk 0": {{1}}, "snapshot at slot 9": nil} {
		if _, err := New(newReplica(t).node.cfg, consensus.Recovered{Snapshot: &meta}, chunks, second); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestEachEdgeBeginsWithTheViewAndThereAreOnlySoMany(t *testing.T) {
	r := newReplica(t)
	for want := 1; want < exchange.EdgesMax; want++ {
		got := r.node.AddEdge()
		if r.flushNode(); got != want || r.out.Deliveries[got].View == nil || r.out.Deliveries[0].View != nil {
			t.Fatalf("edge %d has the index %d, or the wrong edge gets the view", want, got)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("one edge too many is added")
		}
	}()
	r.node.AddEdge()
}

func TestTheViewOffersWhatTheActiveRulesHave(t *testing.T) {
	for version := uint32(1); version <= lock.Version; version++ {
		r := newReplica(t, func(c *Config) { c.Settings.Version = version; c.WallClock = func() int64 { return 1 } })
		v, extended := r.node.view(), version >= lock.ExtendedVersion
		loggedClock := r.node.core.State().Last > 1
		if v.Extended != extended || loggedClock != extended || v.Detailed != (version >= lock.ReleaseLaterVersion) {
			t.Errorf("rules %d: %+v, and the clock is logged: %t", version, v, loggedClock)
		}
		r.acquire(r.open(edge.V2{}), "k", 0, 60, 1)
		r.settle()
		err := r.node.ForceRelease("k", 1001)
		if r.settle(); err != nil || r.node.Status().Keys != 0 {
			t.Errorf("rules %d: a forced release: %v", version, err)
		}
	}
}

func TestTheWallClockIsLoggedAgainOnlyIfItWasSet(t *testing.T) {
	r, set, reads := newReplica(t), int64(0), 0
	r.node.cfg.WallClock = func() int64 { reads++; return 1e18 + int64(r.now) + set }
	const tolerance = int64(wallClockTolerance)
	for _, step := range []struct {
		set     int64
		entries consensus.Slot
	}{{0, 1}, {0, 0}, {tolerance, 0}, {-tolerance, 0}, {tolerance + 1, 1}, {1, 0}, {0, 1}} {
		last := r.node.core.State().Last
		set, reads = step.set, 0
		r.settle()
		r.pass(wallClockTolerance - 1)
		if got := r.node.core.State().Last - last; got != step.entries || reads != 1 {
			t.Errorf("%+v: %d entries, and the clock was read %d times", step, got, reads)
		}
		r.now++
	}
}

func TestEachLeaderLogsTheWallClockAndNoFollower(t *testing.T) {
	s := newSuccession(t, func(c *Config) { c.WallClock = func() int64 { return 1e18 } })
	for _, pair := range [][2]*replica{{s.old, s.next}, {s.next, s.old}} {
		s.handOver(pair[0], pair[1])
		if n := pair[1].node; n.lead.clock.ballot != n.lead.ballot || pair[0].node.Status().PendingBytes != 0 {
			t.Errorf("node %d has logged its clock under %v", pair[1].id(), n.lead.clock.ballot)
		}
	}
}

// However many snapshots it has taken or been sent, a member has none of them open.
func TestSnapshotsLeaveNothingBehind(t *testing.T) {
	s := newSuccession(t, func(c *Config) {
		c.SnapshotChunkBytes = 1
		c.Consensus.SnapshotBytes, c.Consensus.Limits = 1, consensus.Limits{KeptBytes: 1, AwaitedBytes: 1, LogBytes: 1}
	})
	resets := 0
	s.next.node.Table().Watch("held", func(c lock.Change) { resets++ })
	for i := range 3 {
		s.cut = s.next.id()
		for j := range 3 {
			s.old.acquire(s.v2, fmt.Sprint(i, "-", j), 0, 60, 1)
			s.wait(0)
		}
		s.heal()
	}
	for _, r := range s.replicas {
		if open := r.node.snapshot; open.source != nil || open.restorer != nil || r.node.Digest() != s.old.node.Digest() {
			t.Errorf("node %d: %+v at %v", r.id(), open, r.node.Digest())
		}
	}
	if resets < 3 {
		t.Errorf("a watcher has heard of %d of 3 snapshots", resets)
	}
}

// A download cancels the member's own snapshot. If the download then breaks off, the table stays, and must allow another.
func TestAMemberTakesSnapshotsAgainAfterADownloadHasBrokenOff(t *testing.T) {
	s := newSuccession(t, func(c *Config) {
		c.SnapshotChunkBytes = 1
		c.Consensus.SnapshotBytes = 1 << 30
	})
	member := s.next
	member.node.core.RequestSnapshot()
	member.flush()
	if member.node.snapshot.source == nil {
		t.Fatal("no snapshot is under way")
	}

	source := s.old.node.table.Snapshot()
	firstChunk, _ := source.Next(1)
	source.Close()
	meta := consensus.SnapshotMeta{Slot: 1000, Chunks: 2, Bytes: 1000}
	member.node.Message(s.old.id(), &consensus.Message{Type: consensus.MsgSnapshotOffer, Meta: meta})
	member.node.Message(s.old.id(), &consensus.Message{Type: consensus.MsgChunk, Meta: meta, Data: firstChunk})
	s.wait(4 * testElection)
	hasSnapshot := func() bool {
		return slices.ContainsFunc(member.disk, func(w consensus.Write) bool { return w.Snapshot != nil })
	}
	if hasSnapshot() {
		t.Fatal("the download has not cancelled the snapshot")
	}

	member.node.core.RequestSnapshot()
	s.pass(hasSnapshot)
}

func TestAnExpireIsProposedOnceAndByEachLeaderAnew(t *testing.T) {
	s := newSuccession(t)
	s.old.acquire(s.v2, "short", 0, 1, 2)
	s.wait(0)
	s.deafen(consensus.MsgAccepted, consensus.MsgHeartbeatResponse)
	s.old.node.expiry.commands = lock.AppendExpire(nil, 1, []byte("stale"))
	s.old.node.expiry.throttle.proposed(1000, s.old.now, 0, 1) // an entry that the next leader will not have
	s.old.release(s.v2, "x", 1)
	if s.old.flush(); bytes.Contains(s.old.written[0].Entries[0].Payload, []byte("stale")) {
		t.Error("the Expires of an earlier entry are proposed again")
	}
	s.depose()
	s.heal()
	s.handOver(s.next, s.old)
	if s.wait(second); s.old.node.Status().Keys != 1 {
		t.Error("a leader waits for a slice of its earlier term")
	}
}

func TestAStandaloneServerSweepsOncePerIntervalAndLeavesTheRest(t *testing.T) {
	r := newReplica(t)
	c := r.open(edge.V2{})
	for i, lease := range []uint16{1, 5, 6} {
		r.acquire(c, fmt.Sprint(i), 0, lease, 1)
	}
	r.settle()
	for i, want := range []int{3, 3, 3, 3, 1, 1, 1, 1, 1, 0} {
		if r.pass(second); r.node.Status().Keys != want {
			t.Errorf("%d keys after %d s, want %d", r.node.Status().Keys, i+1, want)
		}
	}
}

func TestAStoppingServerProposesNothingOfItsOwnAccord(t *testing.T) {
	r := newReplica(t)
	c := r.open(edge.V2{})
	r.acquire(c, "k", 0, 60, 1)
	r.acquire(c, "k", 1, 60, 2)
	r.settle()
	r.node.edges.progress[0].sent++ // so that the drain goes on
	r.node.Drain()
	r.settle()
	last := r.node.core.State().Last
	r.now += 5 * second
	if r.settle(); r.node.core.State().Last != last || r.out.Wake != 0 {
		t.Errorf("the log has grown from %d to %d, or it wakes at %d", last, r.node.core.State().Last, r.out.Wake)
	}
}

func TestAppliedEntriesAreHandedOutOnce(t *testing.T) {
	r := newReplica(t)
	r.release(r.open(edge.V2{}), "k", 1)
	for _, want := range []int{0, 1, 0} {
		if r.flush(); len(r.out.Applied) != want {
			t.Errorf("%d entries, want %d", len(r.out.Applied), want)
		}
		r.sync()
	}
}

func TestEachMultipleOfTheSweepIntervalHasOneSweep(t *testing.T) {
	r := newReplica(t)
	r.acquire(r.open(edge.V2{}), "k", 0, 1, 1)
	r.settle()
	r.node.now += sweepInterval
	for ago, due := range []bool{false, true} {
		if r.node.expiry.lastSweep = r.node.now - consensus.MonotonicTime(ago); r.node.sweepIsDue() != due {
			t.Errorf("%d ns after a sweep, the next must be due: %t", ago, due)
		}
	}
}
