package consensus_test

import (
	"fmt"
	"strings"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/kit/need"
	"ticketing/test/model/logsim"
)

// led returns a cluster of three with member 1 at its head and everything at
// rest.
func led(t *testing.T, cfg Config) *logsim.Simulation {
	t.Helper()
	sim := logsim.NewSimulation(cfg, []float64{1, 1, 1})
	sim.Members[0].Elect()
	sim.Quiesce()
	if !sim.Members[0].Core.Ready() {
		t.Fatal("no leader: " + sim.Summary())
	}
	return sim
}

func TestALeadersMemoryDoesNotGrowForADeadFollower(t *testing.T) {
	const entries, kept = 10, 5
	sim := led(t, Config{
		SnapshotBytes: entries * EntryOverhead,
		Limits:        Limits{KeptBytes: kept * EntryOverhead, AwaitedBytes: 4 * entries * EntryOverhead},
	})
	leader := sim.Members[0].Core
	most := 0
	for range 1000 {
		if leader.Ready() {
			leader.Tick(leader.Clock())
			leader.Propose(nil)
			sim.Members[0].Finish()
		}
		sim.QuiesceWithout(3)
		most = max(most, leader.LogCount())
	}
	// The log above a snapshot while it is taken, and no more than is kept
	// for those who live.
	if most > 5*entries || leader.State().Commit < 1000 {
		t.Errorf("%d entries in memory at most, %d chosen", most, leader.State().Commit)
	}
	if f := leader.Progress(3); f.Inflight() > MaxStreamMessages {
		t.Errorf("%d messages to a dead follower", f.Inflight())
	}
}

func TestProposalsInFlightAreBounded(t *testing.T) {
	sim := led(t, Config{})
	leader := sim.Members[0].Core
	n := 0
	for leader.Ready() {
		sim.Members[0].Propose()
		n++
	}
	if n != MaxInflight {
		t.Errorf("%d entries were taken with nothing chosen, not %d", n, MaxInflight)
	}
	sim.Net = nil // nothing arrives, and no acknowledgement comes
	for range 10 {
		sim.Members[0].Settle()
	}
	if len(sim.Net) != 0 {
		t.Errorf("%d messages are sent again by themselves", len(sim.Net))
	}

	sim = led(t, Config{})
	leader = sim.Members[0].Core
	n = 0
	for leader.Ready() {
		leader.Propose(make([]byte, MaxPayload))
		sim.Members[0].Finish()
		n++
	}
	if n*MaxPayload > MaxInflightBytes+MaxPayload {
		t.Errorf("%d MiB are in flight", n)
	}
	for _, wr := range sim.Members[0].Disk.Waiting {
		bytes := 0
		for i := range wr.Entries {
			bytes += len(wr.Entries[i].Payload)
		}
		if bytes > MaxWriteBytes {
			t.Errorf("a write of %d bytes", bytes)
		}
	}
}

func TestAStreamIsBounded(t *testing.T) {
	sim := led(t, Config{Limits: Limits{MessageBytes: 1}})
	leader := sim.Members[0].Core
	// 2 acknowledges, 3 only answers heartbeats.
	for range 500 {
		sim.Members[0].Propose()
		sim.QuiesceWithout(3)
	}
	f := leader.Progress(3)
	if f.Inflight() != MaxStreamMessages || f.Next() > f.Match()+1+MaxStreamMessages {
		t.Errorf("%d messages under way, slots %d..%d", f.Inflight(), f.Match()+1, f.Next()-1)
	}
	for range 500 {
		sim.Now += 1e6 // it gets what it lacks at a pace
		sim.Members[0].Heartbeat()
		sim.Quiesce()
	}
	if last := leader.State().Last; f.Match() != last || sim.Members[2].Machine.Slot != last {
		t.Errorf("the follower has %d of %d slots after it has come back", f.Match(), last)
	}
}

func TestCorePanicsOnMisuse(t *testing.T) {
	sim := led(t, Config{})
	leader, follower := sim.Members[0].Core, sim.Members[1].Core
	for name, act := range map[string]func(){
		"propose at a follower":    func() { follower.Propose(nil) },
		"too large a payload":      func() { leader.Propose(make([]byte, MaxPayload+1)) },
		"a clock that goes back":   func() { leader.Tick(leader.Clock() - 1) },
		"a write never delivered":  func() { leader.Persisted(leader.NewestWrite() + 1) },
		"a write less than before": func() { leader.Persisted(0) },
		"a message from node 0":    func() { leader.Step(0, &Message{Type: MsgHeartbeatResponse}) },
		"a message of member 8":    func() { leader.Step(8, &Message{Type: MsgHeartbeatResponse}) },
		"a message from itself":    func() { leader.Step(1, &Message{Type: MsgHeartbeatResponse}) },
		"a message of no type":     func() { leader.Step(2, &Message{}) },
		"an unrequested snapshot":  func() { leader.SnapshotChunk(nil, true) },
		"a stamp of before a term": func() { leader.LogTime(leader.TermStart() - 1) },
	} {
		if got := panicOf(act); !strings.HasPrefix(got, "BUG: ") {
			t.Errorf("%s: %q", name, got)
		}
	}
	hole := Recovered{Entries: []Entry{{Slot: 1}, {Slot: 3}}}
	if got := panicOf(func() { New(Config{Node: 1, List: Founders(3)}, hole, 0) }); !strings.HasPrefix(got, "BUG: ") {
		t.Errorf("a hole in the log: %q", got)
	}
	if got := panicOf(func() { New(Config{Node: 1, List: Founders(3)}, Recovered{Commit: 1}, 0) }); !strings.HasPrefix(got, "BUG: ") {
		t.Errorf("a commit index above the log: %q", got)
	}
}

func panicOf(act func()) (text string) {
	defer func() {
		if r := recover(); r != nil {
			text = fmt.Sprint(r)
		}
	}()
	act()
	return "no panic"
}

// A snapshot whose chunks do not add up never becomes active.
func TestInconsistentSnapshotIsDropped(t *testing.T) {
	c := led(t, Config{}).Members[1].Core
	meta := SnapshotMeta{Gen: 7, Slot: 100, LeaderBallot: Ballot{1, 1}, Chunks: 2, Bytes: 10}
	var out Output
	c.Step(1, &Message{Type: MsgSnapshotOffer, Meta: meta})
	c.Step(1, &Message{Type: MsgChunk, Meta: meta, Data: []byte("12345")})
	c.Step(1, &Message{Type: MsgChunk, Meta: meta, Index: 1, Data: []byte("6789")})
	c.Take(&out)
	if len(out.Restores) != 1 || c.State().Applied == meta.Slot || c.Downloading() {
		t.Errorf("%d chunks restored, applied %d, fetch %+v", len(out.Restores), c.State().Applied, c.Probe())
	}
	c.Step(1, &Message{Type: MsgSnapshotOffer, Meta: meta})
	c.Step(1, &Message{Type: MsgChunk, Meta: meta, Data: []byte("12345")})
	c.Step(1, &Message{Type: MsgChunk, Meta: meta, Index: 1, Data: []byte("67890")})
	c.Take(&out)
	if len(out.Restores) != 2 || c.State().Applied != meta.Slot {
		t.Errorf("%d chunks restored, applied %d", len(out.Restores), c.State().Applied)
	}
}

// Two values for one slot and ballot, or another value where one is chosen, mean
// that something is broken beyond repair: better to stop than to go on.
func TestConflictingValuesStopAMember(t *testing.T) {
	sim := led(t, Config{})
	b := sim.Members[0].Core.State().Ballot
	other := Entry{Slot: 1, Ballot: b, Origin: Ballot{Round: 9, Node: 2}, Kind: KindCommands}
	got := panicOf(func() {
		sim.Members[1].Core.Step(1, &Message{Type: MsgAccept, Ballot: b, Entries: []Entry{other}})
	})
	if !strings.HasPrefix(got, "BUG: slot 1 holds") {
		t.Errorf("another value in a chosen slot: %q", got)
	}
}

func TestAFollowersMemoryIsBoundedWhileItsDiskIsFrozen(t *testing.T) {
	need.Slow(t)
	const bound = MaxUnsyncedBytes + MaxStreamBytes + 2*MaxMessage
	sim := led(t, Config{})
	leader, frozen := sim.Members[0], sim.Members[2]
	payload := make([]byte, MaxPayload)
	for range 3 * bound / 2 / MaxPayload {
		leader.Core.Propose(payload)
		leader.Heartbeat()
		for len(sim.Net) > 0 {
			p := sim.Net[0]
			sim.Net = sim.Net[1:]
			sim.Deliver(p)
			leader.SyncAll()
			sim.Members[1].SyncAll()
		}
	}
	if frozen.Core.LogBytes() > bound {
		t.Errorf("the follower keeps %d MiB", frozen.Core.LogBytes()>>20)
	}
	sim.Quiesce()
	if last := leader.Core.State().Last; frozen.Machine.Slot != last {
		t.Errorf("after its disk recovered, the follower applied %d of %d slots", frozen.Machine.Slot, last)
	}
}
