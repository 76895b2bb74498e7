package consensus

import (
	"fmt"
	"strings"
	"testing"
)

// led returns a cluster of three with member 1 at its head and everything at
// rest.
func led(t *testing.T, cfg Config) *simulation {
	t.Helper()
	sim := newSimulation(cfg, []float64{1, 1, 1})
	sim.members[0].elect()
	sim.quiesce()
	if !sim.members[0].core.Ready() {
		t.Fatal("no leader: " + sim.summary())
	}
	return sim
}

func TestALeadersMemoryDoesNotGrowForADeadFollower(t *testing.T) {
	const entries, kept = 10, 5
	sim := led(t, Config{
		SnapshotBytes: entries * entryOverhead,
		Limits:        Limits{KeptBytes: kept * entryOverhead, AwaitedBytes: 4 * entries * entryOverhead},
	})
	leader := sim.members[0].core
	most := 0
	for range 1000 {
		if leader.Ready() {
			leader.Tick(leader.now)
			leader.Propose(nil)
			sim.members[0].finish()
		}
		sim.quiesceWithout(3)
		most = max(most, leader.log.count)
	}
	// The log above a snapshot while it is taken, and no more than is kept
	// for those who live.
	if most > 5*entries || leader.commit < 1000 {
		t.Errorf("%d entries in memory at most, %d chosen", most, leader.commit)
	}
	if f := &leader.leadership.followers[2]; len(f.inflight) > maxStreamMessages {
		t.Errorf("%d messages to a dead follower", len(f.inflight))
	}
}

func TestProposalsInFlightAreBounded(t *testing.T) {
	sim := led(t, Config{})
	leader := sim.members[0].core
	n := 0
	for leader.Ready() {
		sim.members[0].propose()
		n++
	}
	if n != maxInflight {
		t.Errorf("%d entries were taken with nothing chosen, not %d", n, maxInflight)
	}
	sim.net = nil // nothing arrives, and no acknowledgement comes
	for range 10 {
		sim.members[0].settle()
	}
	if len(sim.net) != 0 {
		t.Errorf("%d messages are sent again by themselves", len(sim.net))
	}

	sim = led(t, Config{})
	leader = sim.members[0].core
	n = 0
	for leader.Ready() {
		leader.Propose(make([]byte, MaxPayload))
		sim.members[0].finish()
		n++
	}
	if n*MaxPayload > maxInflightBytes+MaxPayload {
		t.Errorf("%d MiB are in flight", n)
	}
	for _, wr := range sim.members[0].disk.waiting {
		bytes := 0
		for i := range wr.Entries {
			bytes += len(wr.Entries[i].Payload)
		}
		if bytes > maxWriteBytes {
			t.Errorf("a write of %d bytes", bytes)
		}
	}
}

func TestAStreamIsBounded(t *testing.T) {
	sim := led(t, Config{Limits: Limits{MessageBytes: 1}})
	leader := sim.members[0].core
	// 2 acknowledges, 3 only answers heartbeats.
	for range 500 {
		sim.members[0].propose()
		sim.quiesceWithout(3)
	}
	f := &leader.leadership.followers[2]
	if len(f.inflight) != maxStreamMessages || f.next > f.match+1+maxStreamMessages {
		t.Errorf("%d messages under way, slots %d..%d", len(f.inflight), f.match+1, f.next-1)
	}
	for range 500 {
		sim.now += 1e6 // it gets what it lacks at a pace
		sim.members[0].heartbeat()
		sim.quiesce()
	}
	if last := leader.log.last(); f.match != last || sim.members[2].sm.slot != last {
		t.Errorf("the follower has %d of %d slots after it has come back", f.match, last)
	}
}

func TestCorePanicsOnMisuse(t *testing.T) {
	sim := led(t, Config{})
	leader, follower := sim.members[0].core, sim.members[1].core
	for name, act := range map[string]func(){
		"propose at a follower":    func() { follower.Propose(nil) },
		"too large a payload":      func() { leader.Propose(make([]byte, MaxPayload+1)) },
		"a clock that goes back":   func() { leader.Tick(leader.now - 1) },
		"a write never delivered":  func() { leader.Persisted(leader.barrier.newest + 1) },
		"a write less than before": func() { leader.Persisted(0) },
		"a message from node 0":    func() { leader.Step(0, &Message{Type: MsgHeartbeatResponse}) },
		"a message of member 4":    func() { leader.Step(4, &Message{Type: MsgHeartbeatResponse}) },
		"a message from itself":    func() { leader.Step(1, &Message{Type: MsgHeartbeatResponse}) },
		"a message of no type":     func() { leader.Step(2, &Message{}) },
		"an unrequested snapshot":  func() { leader.SnapshotChunk(nil, true) },
		"a stamp of before a term": func() { leader.LogTime(leader.leadership.clock.since - 1) },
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
	c := led(t, Config{}).members[1].core
	meta := SnapshotMeta{Gen: 7, Slot: 100, LeaderBallot: Ballot{1, 1}, Chunks: 2, Bytes: 10}
	var out Output
	c.Step(1, &Message{Type: MsgSnapshotOffer, Meta: meta})
	c.Step(1, &Message{Type: MsgChunk, Meta: meta, Data: []byte("12345")})
	c.Step(1, &Message{Type: MsgChunk, Meta: meta, Index: 1, Data: []byte("6789")})
	c.Take(&out)
	if len(out.Restores) != 1 || c.applied == meta.Slot || c.download.active() {
		t.Errorf("%d chunks restored, applied %d, fetch %+v", len(out.Restores), c.applied, c.download)
	}
	c.Step(1, &Message{Type: MsgSnapshotOffer, Meta: meta})
	c.Step(1, &Message{Type: MsgChunk, Meta: meta, Data: []byte("12345")})
	c.Step(1, &Message{Type: MsgChunk, Meta: meta, Index: 1, Data: []byte("67890")})
	c.Take(&out)
	if len(out.Restores) != 2 || c.applied != meta.Slot {
		t.Errorf("%d chunks restored, applied %d", len(out.Restores), c.applied)
	}
}

// Two values for one slot and ballot, or another value where one is chosen, mean
// that something is broken beyond repair: better to stop than to go on.
func TestConflictingValuesStopAMember(t *testing.T) {
	sim := led(t, Config{})
	b := sim.members[0].core.promised
	other := Entry{Slot: 1, Ballot: b, Origin: Ballot{Round: 9, Node: 2}, Kind: KindCommands}
	got := panicOf(func() {
		sim.members[1].core.Step(1, &Message{Type: MsgAccept, Ballot: b, Entries: []Entry{other}})
	})
	if !strings.HasPrefix(got, "BUG: slot 1 holds") {
		t.Errorf("another value in a chosen slot: %q", got)
	}
	r := recovery{from: 1}
	r.take(&Entry{Slot: 1, Ballot: b, Origin: b})
	if got := panicOf(func() { r.take(&other) }); !strings.HasPrefix(got, "BUG: slot 1 was accepted") {
		t.Errorf("two values at one ballot in promises: %q", got)
	}
}

func TestAFollowersMemoryIsBoundedWhileItsDiskIsFrozen(t *testing.T) {
	const bound = maxUnsyncedBytes + maxStreamBytes + 2*MaxMessage
	sim := led(t, Config{})
	leader, frozen := sim.members[0], sim.members[2]
	payload := make([]byte, MaxPayload)
	for range 3 * bound / 2 / MaxPayload {
		leader.core.Propose(payload)
		leader.heartbeat()
		for len(sim.net) > 0 {
			p := sim.net[0]
			sim.net = sim.net[1:]
			sim.deliver(p)
			leader.syncAll()
			sim.members[1].syncAll()
		}
	}
	if frozen.core.log.bytes > bound {
		t.Errorf("the follower keeps %d MiB", frozen.core.log.bytes>>20)
	}
	sim.quiesce()
	if last := leader.core.log.last(); frozen.sm.slot != last {
		t.Errorf("after its disk recovered, the follower applied %d of %d slots", frozen.sm.slot, last)
	}
}
