package consensus

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// memberStates is what each member's store may do.
func (sim *simulation) memberStates() string {
	var out []string
	for _, m := range sim.members {
		if m.core == nil {
			out = append(out, "down")
			continue
		}
		out = append(out, m.core.Membership().State.String())
	}
	return strings.Join(out, " ")
}

func expectMemberStates(t *testing.T, sim *simulation, want string) {
	t.Helper()
	if got := sim.memberStates(); got != want {
		t.Fatalf("the members are %s, not %s", got, want)
	}
}

func expectMemberState(t *testing.T, m *member, want MemberState) {
	t.Helper()
	if got := m.core.Membership().State; got != want {
		t.Fatalf("member %d is a %v, not a %v", m.id, got, want)
	}
}

// formedCluster returns a cluster of fresh stores that have met, led by member 1.
func formedCluster(t *testing.T, n int) *simulation {
	t.Helper()
	sim := newCluster(Config{}, slices.Repeat([]float64{1}, n))
	sim.quiesce()
	sim.members[0].elect()
	sim.quiesce()
	if !sim.members[0].core.Ready() {
		t.Fatalf("no leader: %s", sim.summary())
	}
	return sim
}

// refusedWith returns whether a member was rejected with such a message.
func (sim *simulation) refusedWith(text string) bool {
	return slices.ContainsFunc(sim.refused, func(err error) bool { return strings.Contains(err.Error(), text) })
}

func TestAClusterFormsWhenAllHaveMet(t *testing.T) {
	sim := newCluster(Config{}, []float64{1, 1, 1})
	sim.members[2].crash(0)
	sim.quiesce()
	expectMemberStates(t, sim, "unformed unformed down")
	for _, m := range sim.members[:2] {
		if m.core.Membership().Stores != [maxMembers]StoreID{} {
			t.Error("a list is recorded before all have been met")
		}
		m.core.preVote()
		m.settle()
	}
	sim.quiesce()
	sim.members[1].core.Step(1, &Message{Type: MsgPrepare, Ballot: Ballot{1, 1}, Slot: 1})
	sim.members[1].core.Step(1, &Message{Type: MsgHeartbeat, Ballot: Ballot{1, 1}})
	sim.quiesce()
	if p := sim.members[1].core.promised; p != (Ballot{}) {
		t.Errorf("an unformed member promises %v", p)
	}
	sim.members[2].start()
	sim.quiesce()
	expectMemberStates(t, sim, "voter voter voter")
}

// Until the last has durably recorded the list no member votes: had it not, and
// were its disk wiped, it could come back as another without anyone noticing.
func TestNoMemberVotesBeforeAllHaveRecordedTheList(t *testing.T) {
	sim := newCluster(Config{}, []float64{1, 1, 1})
	last := sim.members[2]
	for range 20 {
		for _, m := range sim.members[:2] {
			m.syncAll()
		}
		if len(last.disk.waiting) > 0 && last.core.Membership().formed() {
			break // its list is on its way to the disk
		}
		last.syncAll()
		net := sim.net
		sim.net = nil
		for _, p := range net {
			sim.deliver(p)
		}
	}
	if !last.core.Membership().formed() {
		t.Fatal("the list never comes together")
	}
	expectMemberStates(t, sim, "unformed unformed unformed")
	last.crash(0)
	sim.net = nil
	last.newStore(false)
	last.start()
	sim.quiesce()
	expectMemberStates(t, sim, "unformed unformed unformed")
	if !sim.refusedWith("for node 3 (expected") {
		t.Errorf("refused: %v", sim.refused)
	}
}

func TestAWipedStoreDoesNotVote(t *testing.T) {
	sim := formedCluster(t, 3)
	sim.members[0].propose()
	sim.quiesce()
	wiped := sim.members[1]
	wiped.crash(0)
	wiped.newStore(false)
	wiped.start()
	sim.members[0].crash(0)
	sim.refused = nil
	wiped.elect()
	sim.members[2].elect()
	sim.quiesce()
	sim.members[2].elect()
	sim.quiesce()
	if sim.members[2].core.role == RoleLeader || wiped.core.role == RoleLeader {
		t.Errorf("one member of three and a wiped store have a leader: %s", sim.summary())
	}
	if !sim.refusedWith("for node 2 (expected") || !sim.refusedWith("peer expects store") {
		t.Errorf("refused: %v", sim.refused)
	}
}

func TestAnOlderCopyOfAStoreIsRejected(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.members[1]
	backup := m.disk.state
	m.crash(0)
	m.start()
	sim.quiesce()
	m.crash(0)
	m.start()
	sim.quiesce()
	sim.refused = nil
	m.swapDisk(backup)
	m.start()
	sim.quiesce()
	if !sim.refusedWith("stale copy of the store") {
		t.Fatalf("refused: %v", sim.refused)
	}
	sim.members[0].crash(0)
	sim.members[2].elect()
	sim.quiesce()
	if sim.members[2].core.role == RoleLeader {
		t.Error("the older copy has voted")
	}
}

// A copy that was taken while the process ran is recognised by what the store has
// promised and acknowledged since.
func TestACopyOfARunningStoreIsRejected(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.members[1]
	copied := m.cloneDisk()
	sim.members[0].propose()
	sim.quiesce()
	sim.refused = nil
	m.swapDisk(copied)
	m.start()
	sim.quiesce()
	if !sim.refusedWith("stale copy of the store") {
		t.Errorf("refused: %v, %s", sim.refused, sim.summary())
	}
}

// A copy that predates the running process cannot pass for current by restarting
// repeatedly: peers know that process's ID, which the copy's history lacks.
func TestAnOlderCopyIsRejectedHoweverOftenItIsStarted(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, second, third := sim.members[0], sim.members[1], sim.members[2]
	copied := third.cloneDisk()
	third.crash(0)
	third.start()
	sim.quiesce()
	leader.heartbeat()
	sim.quiesce()
	for range 3 {
		leader.propose()
		sim.quiesceWithout(2)
	}
	leader.crash(0)
	third.swapDisk(copied)
	for range 5 {
		sim.refused = nil
		third.start()
		sim.quiesce()
		if !sim.refusedWith("stale copy of the store") {
			t.Fatalf("refused: %v", sim.refused)
		}
		third.crash(0)
	}
	third.start()
	sim.quiesce()
	second.elect()
	sim.quiesce()
	if second.core.role == RoleLeader {
		t.Error("the copy has voted")
	}
}

func TestAStoreThatWasStartedOftenIsMetAgain(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.members[1]
	sim.members[2].crash(0)
	for range processHistoryLen {
		m.crash(0)
		m.start()
		sim.quiesce()
	}
	sim.refused = nil
	sim.members[2].start()
	sim.quiesce()
	if len(sim.refused) != 0 {
		t.Errorf("after %d starts: %v", processHistoryLen, sim.refused)
	}
	sim.members[2].crash(0)
	for range processHistoryLen + 1 {
		m.crash(0)
		m.start()
		sim.quiesce()
	}
	sim.members[2].start()
	sim.quiesce()
	if !sim.refusedWith("replace its store") {
		t.Errorf("an indistinguishable store is accepted: %v", sim.refused)
	}
}

// The leader that knew better may be gone: what it has recorded with its last
// snapshot is left.
func TestRecordOfAStoreSurvivesALeaderChange(t *testing.T) {
	sim := newCluster(Config{SnapshotBytes: 3 * entryOverhead}, []float64{1, 1, 1})
	sim.quiesce()
	sim.members[0].elect()
	sim.quiesce()
	h, _ := sim.members[1].core.Hello()
	for range 3 {
		sim.members[0].propose()
		sim.quiesce()
	}
	leader := sim.members[0]
	if leader.core.snapshot.current.Slot == 0 {
		t.Fatal("no snapshot")
	}
	leader.crash(0)
	leader.start()
	if err := leader.core.HandleHello(&h); err == nil {
		t.Error("a store is met whose log is shorter than it was")
	}
}

func TestTwoProcessesOnOneStoreAreDistinguished(t *testing.T) {
	sim := formedCluster(t, 3)
	h, _ := sim.members[1].core.Hello()
	leader := sim.members[0].core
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
	asleep, gone := sim.members[1], sim.members[2]
	copied := gone.disk
	h, _ := asleep.core.Hello()
	if h.KnownProcesses[gone.id-1] != gone.core.Membership().Process || !gone.core.AcceptsFrom(&h) {
		t.Fatalf("member %d is not heard by one that it has met: %v", asleep.id, h.KnownProcesses)
	}
	gone.crash(0)
	gone.disk = copied
	gone.start()
	gone.sync(len(gone.disk.waiting), true)
	if err := gone.core.HandleHello(&h); err != nil {
		t.Fatal(err) // only the other can tell
	}
	if gone.core.AcceptsFrom(&h) {
		t.Error("a process takes messages that were meant for the one before it")
	}
	own, _ := gone.core.Hello()
	if err := asleep.core.HandleHello(&own); err != nil {
		t.Fatal(err) // a right restart this time
	}
	again, _ := asleep.core.Hello()
	if err := gone.core.HandleHello(&again); err != nil || !gone.core.AcceptsFrom(&again) {
		t.Errorf("two members that have met each other are not heard: %v", err)
	}
	asleep.core.Take(&asleep.out)
	if !asleep.out.Hello {
		t.Error("the hello omits a known process")
	}
}

func TestHellosOfUnknownNodesAreRefused(t *testing.T) {
	sim := formedCluster(t, 3)
	h, _ := sim.members[1].core.Hello()
	for name, change := range map[string]func(h *Hello){
		"this node itself": func(h *Hello) { h.Node = 1 },
		"node 4 of 3":      func(h *Hello) { h.Node = 4 },
		"a foreign store":  func(h *Hello) { h.Store[3]++ },
		"a foreign list":   func(h *Hello) { h.Stores[0][3]++ },
	} {
		foreign := h
		change(&foreign)
		if err := sim.members[0].core.HandleHello(&foreign); err == nil {
			t.Errorf("%s is met", name)
		}
	}
}

// One that votes has seen that all have recorded the list: a member that has
// recorded it, too, need not wait for them again.
func TestUnformedMemberVotesOnceItMeetsAVoter(t *testing.T) {
	sim := newCluster(Config{}, []float64{1, 1, 1})
	sim.quiesceBut(func(p packet) bool {
		return p.to == 2 && p.hello != nil && p.hello.Stores != [maxMembers]StoreID{}
	})
	expectMemberStates(t, sim, "voter unformed voter")
	sim.members[2].crash(0)
	sim.members[0].sendHello(2)
	sim.quiesce()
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
		h, _ := sim.members[2].core.Hello()
		if err := sim.members[1].core.HandleHello(&h); err != nil {
			t.Fatal(err)
		}
		change(&h.Self)
		if err := sim.members[1].core.HandleHello(&h); err == nil {
			t.Errorf("%s has decreased, but the hello is accepted", name)
		}
	}
}

func TestAHelloReportsOnlyDurablePromises(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.members[1]
	for _, b := range []Ballot{{5, 3}, {6, 3}} {
		m.core.Step(3, &Message{Type: MsgPrepare, Ballot: b, Slot: 1})
		m.settle()
	}
	m.sync(1, true)
	if h, _ := m.core.Hello(); h.Self.Promised != (Ballot{5, 3}) {
		t.Errorf("5.3 is durable and 6.3 is not, but it reports %v", h.Self.Promised)
	}
}

// sampleMembership has every field set.
func sampleMembership() MembershipRecord {
	r := MembershipRecord{State: MemberLearner, Incarnation: 7, Process: 6, History: ProcessHistory{5: 8}, At: 9, MinBallot: Ballot{3, 2}}
	for i := range r.Stores {
		r.Stores[i] = StoreID{byte(i), 1}
		r.LastSeen[i] = LastSeen{Incarnation: uint64(i), Process: 5, Promised: Ballot{uint64(i), 4}, Last: Slot(i)}
	}
	return r
}

func sampleHello() Hello {
	return Hello{Node: 2, Store: StoreID{1}, State: MemberVoter, Stores: [maxMembers]StoreID{{1}, {2}}, At: 3,
		Self: LastSeen{Incarnation: 4, Process: 5, Promised: Ballot{6, 1}, Last: 7}, KnownProcesses: [maxMembers]uint64{8, 0, 10}, History: ProcessHistory{1: 9}}
}

func TestMembershipRecordSurvivesTheStore(t *testing.T) {
	r := sampleMembership()
	b := AppendMembership(nil, &r)
	if got, err := DecodeMembership(b); err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("%+v comes back as %+v, %v", r, got, err)
	}
	for _, broken := range [][]byte{nil, b[1:], append(slices.Clone(b), 0), slices.Concat([]byte{9}, b[1:]),
		slices.Concat(b[:1], []byte{0}, b[2:]), slices.Concat(b[:1], []byte{4}, b[2:])} {
		if got, err := DecodeMembership(broken); err == nil {
			t.Errorf("%x decodes to %+v", broken, got)
		}
	}
}

func FuzzDecodeHello(f *testing.F) {
	h := sampleHello()
	f.Add(AppendHello(nil, &h))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := DecodeHello(b)
		if err != nil {
			return
		}
		if again := AppendHello(nil, &h); !slices.Equal(again, b) {
			t.Errorf("%x decodes to %+v, which encodes to %x", b, h, again)
		}
	})
}
