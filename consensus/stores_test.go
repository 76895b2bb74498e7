package consensus_test

import (
	"slices"
	"strings"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

// memberStates is what each member's store may do.
func memberStates(sim *logsim.Simulation) string {
	var out []string
	for _, m := range sim.Members {
		if m.Core == nil {
			out = append(out, "down")
			continue
		}
		out = append(out, m.Core.Membership().State.String())
	}
	return strings.Join(out, " ")
}

func expectMemberStates(t *testing.T, sim *logsim.Simulation, want string) {
	t.Helper()
	if got := memberStates(sim); got != want {
		t.Fatalf("the members are %s, not %s", got, want)
	}
}

func expectMemberState(t *testing.T, m *logsim.Member, want MemberState) {
	t.Helper()
	if got := m.Core.Membership().State; got != want {
		t.Fatalf("member %d is a %v, not a %v", m.ID, got, want)
	}
}

// formedCluster returns a cluster of fresh stores that have met, led by member 1.
func formedCluster(t *testing.T, n int) *logsim.Simulation {
	t.Helper()
	sim := logsim.NewCluster(Config{}, slices.Repeat([]float64{1}, n))
	sim.Quiesce()
	sim.Members[0].Elect()
	sim.Quiesce()
	if !sim.Members[0].Core.Ready() {
		t.Fatalf("no leader: %s", sim.Summary())
	}
	return sim
}

// refusedWith returns whether a member was rejected with such a message.
func refusedWith(sim *logsim.Simulation, text string) bool {
	return slices.ContainsFunc(sim.Refused, func(err error) bool { return strings.Contains(err.Error(), text) })
}

func TestAClusterFormsWhenAllHaveMet(t *testing.T) {
	sim := logsim.NewCluster(Config{}, []float64{1, 1, 1})
	sim.Members[2].Crash(0)
	sim.Quiesce()
	expectMemberStates(t, sim, "unformed unformed down")
	for _, m := range sim.Members[:2] {
		if m.Core.Membership().Stores != [MaxMembers]StoreID{} {
			t.Error("a list is recorded before all have been met")
		}
		m.Core.Probe().PreVote()
		m.Settle()
	}
	sim.Quiesce()
	sim.Members[1].Core.Step(1, &Message{Type: MsgPrepare, Ballot: Ballot{1, 1}, Slot: 1})
	sim.Members[1].Core.Step(1, &Message{Type: MsgHeartbeat, Ballot: Ballot{1, 1}})
	sim.Quiesce()
	if p := sim.Members[1].Core.State().Ballot; p != (Ballot{}) {
		t.Errorf("an unformed member promises %v", p)
	}
	sim.Members[2].Start()
	sim.Quiesce()
	expectMemberStates(t, sim, "voter voter voter")
}

// Until the last has durably recorded the list no member votes: had it not, and
// were its disk wiped, it could come back as another without anyone noticing.
func TestNoMemberVotesBeforeAllHaveRecordedTheList(t *testing.T) {
	sim := logsim.NewCluster(Config{}, []float64{1, 1, 1})
	last := sim.Members[2]
	for range 20 {
		for _, m := range sim.Members[:2] {
			m.SyncAll()
		}
		if len(last.Disk.Waiting) > 0 && last.Core.Membership().Formed() {
			break // its list is on its way to the disk
		}
		last.SyncAll()
		net := sim.Net
		sim.Net = nil
		for _, p := range net {
			sim.Deliver(p)
		}
	}
	if !last.Core.Membership().Formed() {
		t.Fatal("the list never comes together")
	}
	expectMemberStates(t, sim, "unformed unformed unformed")
	last.Crash(0)
	sim.Net = nil
	last.NewStore(false)
	last.Start()
	sim.Quiesce()
	expectMemberStates(t, sim, "unformed unformed unformed")
	if !refusedWith(sim, "for node 3 (expected") {
		t.Errorf("refused: %v", sim.Refused)
	}
}

func TestAWipedStoreDoesNotVote(t *testing.T) {
	sim := formedCluster(t, 3)
	sim.Members[0].Propose()
	sim.Quiesce()
	wiped := sim.Members[1]
	wiped.Crash(0)
	wiped.NewStore(false)
	wiped.Start()
	sim.Members[0].Crash(0)
	sim.Refused = nil
	wiped.Elect()
	sim.Members[2].Elect()
	sim.Quiesce()
	sim.Members[2].Elect()
	sim.Quiesce()
	if sim.Members[2].Core.Probe().Leads() || wiped.Core.Probe().Leads() {
		t.Errorf("one member of three and a wiped store have a leader: %s", sim.Summary())
	}
	if !refusedWith(sim, "for node 2 (expected") || !refusedWith(sim, "peer expects store") {
		t.Errorf("refused: %v", sim.Refused)
	}
}

func TestAnOlderCopyOfAStoreIsRejected(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.Members[1]
	backup := m.Disk.State
	m.Crash(0)
	m.Start()
	sim.Quiesce()
	m.Crash(0)
	m.Start()
	sim.Quiesce()
	sim.Refused = nil
	m.SwapDisk(backup)
	m.Start()
	sim.Quiesce()
	if !refusedWith(sim, "stale copy of the store") {
		t.Fatalf("refused: %v", sim.Refused)
	}
	sim.Members[0].Crash(0)
	sim.Members[2].Elect()
	sim.Quiesce()
	if sim.Members[2].Core.Probe().Leads() {
		t.Error("the older copy has voted")
	}
}

// A copy that was taken while the process ran is recognised by what the store has
// promised and acknowledged since.
func TestACopyOfARunningStoreIsRejected(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.Members[1]
	copied := cloneDisk(m)
	sim.Members[0].Propose()
	sim.Quiesce()
	sim.Refused = nil
	m.SwapDisk(copied)
	m.Start()
	sim.Quiesce()
	if !refusedWith(sim, "stale copy of the store") {
		t.Errorf("refused: %v, %s", sim.Refused, sim.Summary())
	}
}

// A copy that predates the running process cannot pass for current by restarting
// repeatedly: peers know that process's ID, which the copy's history lacks.
func TestAnOlderCopyIsRejectedHoweverOftenItIsStarted(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, second, third := sim.Members[0], sim.Members[1], sim.Members[2]
	copied := cloneDisk(third)
	third.Crash(0)
	third.Start()
	sim.Quiesce()
	leader.Heartbeat()
	sim.Quiesce()
	for range 3 {
		leader.Propose()
		sim.QuiesceWithout(2)
	}
	leader.Crash(0)
	third.SwapDisk(copied)
	for range 5 {
		sim.Refused = nil
		third.Start()
		sim.Quiesce()
		if !refusedWith(sim, "stale copy of the store") {
			t.Fatalf("refused: %v", sim.Refused)
		}
		third.Crash(0)
	}
	third.Start()
	sim.Quiesce()
	second.Elect()
	sim.Quiesce()
	if second.Core.Probe().Leads() {
		t.Error("the copy has voted")
	}
}

func TestAStoreThatWasStartedOftenIsMetAgain(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.Members[1]
	sim.Members[2].Crash(0)
	for range ProcessHistoryLen {
		m.Crash(0)
		m.Start()
		sim.Quiesce()
	}
	sim.Refused = nil
	sim.Members[2].Start()
	sim.Quiesce()
	if len(sim.Refused) != 0 {
		t.Errorf("after %d starts: %v", ProcessHistoryLen, sim.Refused)
	}
	sim.Members[2].Crash(0)
	for range ProcessHistoryLen + 1 {
		m.Crash(0)
		m.Start()
		sim.Quiesce()
	}
	sim.Members[2].Start()
	sim.Quiesce()
	if !refusedWith(sim, "replace its store") {
		t.Errorf("an indistinguishable store is accepted: %v", sim.Refused)
	}
}

// The leader that knew better may be gone: what it has recorded with its last
// snapshot is left.
func TestRecordOfAStoreSurvivesALeaderChange(t *testing.T) {
	sim := logsim.NewCluster(Config{SnapshotBytes: 3 * EntryOverhead}, []float64{1, 1, 1})
	sim.Quiesce()
	sim.Members[0].Elect()
	sim.Quiesce()
	h, _ := sim.Members[1].Core.Hello()
	for range 3 {
		sim.Members[0].Propose()
		sim.Quiesce()
	}
	leader := sim.Members[0]
	if leader.Core.Probe().Snapshot().Slot == 0 {
		t.Fatal("no snapshot")
	}
	leader.Crash(0)
	leader.Start()
	if err := leader.Core.HandleHello(&h); err == nil {
		t.Error("a store is met whose log is shorter than it was")
	}
}

func TestTwoProcessesOnOneStoreAreDistinguished(t *testing.T) {
	sim := formedCluster(t, 3)
	h, _ := sim.Members[1].Core.Hello()
	leader := sim.Members[0].Core
	if !leader.AcceptsFrom(&h) {
		t.Fatal("the member itself is rejected")
	}
	clone := h
	clone.Self.Process++
	if err := leader.HandleHello(&clone); err == nil || leader.AcceptsFrom(&clone) {
		t.Errorf("a second process in the same incarnation is met: %v", err)
	}
	later := h
	later.Self.Incarnation++
	later.Self.Process++
	later.History[0] = h.Self.Process
	if err := leader.HandleHello(&later); err != nil || leader.AcceptsFrom(&h) || !leader.AcceptsFrom(&later) {
		t.Errorf("after a restart only the new process is heard: %v", err)
	}
	if err := leader.HandleHello(&h); err == nil {
		t.Error("the former process is met again")
	}
}

// A member that has slept through the end of another's process answers what that
// one asked; an old copy of its store that was started meanwhile must not take
// the answers for its own.
func TestAMessageIsForTheProcessThatItsSenderHasMet(t *testing.T) {
	sim := formedCluster(t, 3)
	asleep, gone := sim.Members[1], sim.Members[2]
	copied := gone.Disk
	h, _ := asleep.Core.Hello()
	if h.KnownProcesses[gone.ID-1] != gone.Core.Membership().Process || !gone.Core.AcceptsFrom(&h) {
		t.Fatalf("member %d is not heard by one that it has met: %v", asleep.ID, h.KnownProcesses)
	}
	gone.Crash(0)
	gone.Disk = copied
	gone.Start()
	gone.Sync(len(gone.Disk.Waiting), true)
	if err := gone.Core.HandleHello(&h); err != nil {
		t.Fatal(err) // only the other can tell
	}
	if gone.Core.AcceptsFrom(&h) {
		t.Error("a process takes messages that were meant for the one before it")
	}
	own, _ := gone.Core.Hello()
	if err := asleep.Core.HandleHello(&own); err != nil {
		t.Fatal(err) // a right restart this time
	}
	again, _ := asleep.Core.Hello()
	if err := gone.Core.HandleHello(&again); err != nil || !gone.Core.AcceptsFrom(&again) {
		t.Errorf("two members that have met each other are not heard: %v", err)
	}
	asleep.Core.Take(&asleep.Out)
	if !asleep.Out.Hello {
		t.Error("the hello omits a known process")
	}
}

func TestHellosOfUnknownNodesAreRefused(t *testing.T) {
	sim := formedCluster(t, 3)
	h, _ := sim.Members[1].Core.Hello()
	for name, change := range map[string]func(h *Hello){
		"this node itself": func(h *Hello) { h.Node = 1 },
		"node 4 of 3":      func(h *Hello) { h.Node = 4 },
		"a foreign store":  func(h *Hello) { h.Store[3]++ },
		"a foreign list":   func(h *Hello) { h.Stores[0][3]++ },
	} {
		foreign := h
		change(&foreign)
		if err := sim.Members[0].Core.HandleHello(&foreign); err == nil {
			t.Errorf("%s is met", name)
		}
	}
}

// One that votes has seen that all have recorded the list: a member that has
// recorded it, too, need not wait for them again.
func TestUnformedMemberVotesOnceItMeetsAVoter(t *testing.T) {
	sim := logsim.NewCluster(Config{}, []float64{1, 1, 1})
	sim.QuiesceBut(func(p logsim.Packet) bool {
		return p.To == 2 && p.Hello != nil && p.Hello.Stores != [MaxMembers]StoreID{}
	})
	expectMemberStates(t, sim, "voter unformed voter")
	sim.Members[2].Crash(0)
	sim.Members[0].SendHello(2)
	sim.Quiesce()
	expectMemberStates(t, sim, "voter voter down")
}

// What a store reports never goes back in its life.
func TestHelloNeverGoesBack(t *testing.T) {
	for name, change := range map[string]func(s *LastSeen){
		"incarnation": func(s *LastSeen) { s.Incarnation-- },
		"promise":     func(s *LastSeen) { s.Promised = Ballot{} },
		"log":         func(s *LastSeen) { s.Last-- },
	} {
		sim := formedCluster(t, 3)
		h, _ := sim.Members[2].Core.Hello()
		if err := sim.Members[1].Core.HandleHello(&h); err != nil {
			t.Fatal(err)
		}
		change(&h.Self)
		if err := sim.Members[1].Core.HandleHello(&h); err == nil {
			t.Errorf("%s has decreased, but the hello is accepted", name)
		}
	}
}

func TestAHelloReportsOnlyDurablePromises(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.Members[1]
	for _, b := range []Ballot{{5, 3}, {6, 3}} {
		m.Core.Step(3, &Message{Type: MsgPrepare, Ballot: b, Slot: 1})
		m.Settle()
	}
	m.Sync(1, true)
	if h, _ := m.Core.Hello(); h.Self.Promised != (Ballot{5, 3}) {
		t.Errorf("5.3 is durable and 6.3 is not, but it reports %v", h.Self.Promised)
	}
}
