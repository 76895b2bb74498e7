package consensus_test

import (
	"strings"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

// expectRetired checks that m has retired durably, and takes no part.
func expectRetired(t *testing.T, m *logsim.Member, want Retirement) {
	t.Helper()
	m.Settle()
	m.SyncAll()
	for range 2 {
		if got := m.Core.Retired(); got != want || m.Core.Probe().Leads() || m.Core.Probe().Votes() || len(m.Core.Contacts()) > 0 || m.Out.Wake != 0 {
			t.Fatalf("member %d is %v, and should be %v: %s", m.ID, got, want, m.Sim.Summary())
		}
		m.Start()
	}
}

// soleFounder returns the core and the hello of node 1 of a cluster that it has just founded.
func soleFounder(id ClusterID, generation uint32) (*Core, *Hello) {
	store := StoreID{0xff}
	c := New(Config{Node: 1, Store: store, Heartbeat: 1, ElectionTimeout: 5, Seed: 1,
		List: MemberList{Cluster: id, Generation: generation, Members: []Member{{Node: 1, Store: store, Voter: true}}}}, Recovered{}, 0)
	var out Output
	c.Take(&out)
	c.Persisted(c.NewestWrite())
	h, _ := c.Hello()
	return c, &h
}

// successorOf returns the ID that m's cluster has after some recoveries.
func successorOf(m *logsim.Member, recoveries byte) ClusterID {
	record := m.Core.Membership()
	id := record.ClusterID()
	for i := range recoveries {
		id = id.Successor(ClusterID{9, i})
	}
	return id
}

func TestAMemberThatDialsItsClustersSuccessorRetires(t *testing.T) {
	for name, sim := range map[string]*logsim.Simulation{"without a list": formedCluster(t, 3), "with one": listedCluster(t)} {
		old := sim.Members[1]
		successor, itsHello := soleFounder(successorOf(old, 1), 1)
		expectElection(t, old)
		// A successor from a drill that reaches production must not stop it.
		if err := old.Core.HandleHello(itsHello); err == nil || !old.Core.Ready() {
			t.Fatalf("%s: being dialled by the successor: %v%s", name, err, sim.Summary())
		}
		h, _ := old.Core.Hello()
		err := successor.HandleHello(&h)
		if err == nil || !strings.Contains(err.Error(), "stale copy of the store") {
			t.Fatalf("%s: the last release would not understand %v", name, err)
		}
		old.Core.RejectedBy(1, err.Error())
		if old.Core.Leading() || old.Core.Retired() != NotRetired {
			t.Errorf("%s: it must stop at once, and say so only when that is durable", name)
		}
		expectRetired(t, old, Superseded)
	}
}

func TestTheSuccessorOfThreeRecoveriesStillRetiresAMember(t *testing.T) {
	old := listedCluster(t).Members[1]
	successor, _ := soleFounder(successorOf(old, 3), 3)
	h, _ := old.Core.Hello()
	old.Core.RejectedBy(1, successor.HandleHello(&h).Error())
	expectRetired(t, old, Superseded)
}

// It may be an old disk from before a new founding, or a store that release 1.3.0 has recovered.
func TestALaterGenerationWithoutProofRetiresOnlyAsAMajority(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.Members[1]
	other, _ := soleFounder(ClusterID{9}, 1)
	h, _ := m.Core.Hello()
	why := other.HandleHello(&h).Error()
	m.Start()
	m.Core.RejectedBy(1, why)
	m.Core.RejectedBy(1, why)
	if m.Core.RejectedAsStale() != 0 || m.Core.Membership().Retired != NotRetired {
		t.Fatalf("one disk stops a member with %q", why)
	}
	m.Core.RejectedBy(3, why)
	expectRetired(t, m, Superseded)
}

func TestAnotherClusterOfTheSameNameRetiresNobody(t *testing.T) {
	for name, sim := range map[string]*logsim.Simulation{"without a list": formedCluster(t, 3), "with one": listedCluster(t)} {
		other, itsHello := soleFounder(ClusterID{9}, 0)
		m := sim.Members[1]
		h, _ := m.Core.Hello()
		itsHello.KnownProcesses[1] = h.Self.Process
		if err := m.Core.HandleHello(itsHello); err == nil || !strings.Contains(err.Error(), "another cluster") {
			t.Errorf("%s: %v", name, err)
		}
		err := other.HandleHello(&h)
		if err == nil {
			t.Fatalf("%s: the other cluster admits a member of this one", name)
		}
		m.Core.RejectedBy(1, err.Error())
		expectElection(t, m)
	}
}

func TestAnOldCopyOfASoleVoterRetiresWhenItsClusterDialsIt(t *testing.T) {
	sim := logsim.NewSoleVoter(Config{}, 1)
	sim.Quiesce()
	first := sim.Members[0]
	backup := cloneDisk(first)
	joiner := sim.AddMachine(2, 1)
	changeTo(t, first, "1+2")
	joiner.StartWith(first.Core.List())
	catchUp(first)
	changeTo(t, first, "1,2")

	// The Checker would rightly object to what the copy does before it is dialled.
	first.SwapDisk(backup)
	first = sim.Isolated(1).Members[0]
	first.Start()
	first.SyncAll()
	if !first.Core.Leading() {
		t.Fatal("the copy is not its own quorum, so this test shows nothing")
	}
	h, _ := joiner.Core.Hello()
	if err := first.Core.HandleHello(&h); err == nil {
		t.Error("it admits the member")
	}
	expectRetired(t, first, Outdated)
}

// A copy has the original's address in its list, so whoever joins the copy dials the original.
func TestJoiningACopyOfASoleVoterDoesNotRetireTheOriginal(t *testing.T) {
	sim := logsim.NewSoleVoter(Config{}, 1)
	sim.Quiesce()
	first := sim.Members[0]
	original := cloneDisk(first)
	joiner := sim.AddMachine(2, 1)
	changeTo(t, first, "1+2")
	list := first.Core.List()
	first.SwapDisk(original)
	joiner.StartWith(list)
	joiner.SyncAll()
	h, _ := joiner.Core.Hello()

	first = sim.Isolated(1).Members[0]
	first.Start()
	for _, when := range []string{"before it leads", "while it leads"} {
		if err := first.Core.HandleHello(&h); err == nil || !strings.Contains(err.Error(), "has joined a copy") {
			t.Errorf("%s: %v", when, err)
		}
		first.Settle()
		first.SyncAll()
		if !first.Core.Leading() || len(first.Core.Contacts()) > 0 {
			t.Fatalf("%s: it is %v%s", when, first.Core.Retired(), first.Sim.Summary())
		}
	}
}

func TestAListThatTheLogContradictsIsNotBelieved(t *testing.T) {
	sim := listedCluster(t)
	m := sim.Members[0]
	m.Propose()
	catchUp(m)
	sim.Members[1].Elect()
	sim.Net = nil
	m = sim.Members[1]

	// In a copy of the cluster, this slot has given node 3's number to another store.
	h := copyOf(sim.Members[2])
	l := h.Newest.Unpack()
	l.Slot, l.Members[2].Store = m.Core.State().Applied, StoreID{99}
	h.Store, h.Newest, h.Applied, h.Done = StoreID{99}, l.Pack(), l.Slot, l.Slot
	if m.Core.State().Leader != 0 || l.Slot <= m.Core.List().Slot {
		t.Fatalf("the test has not reached its case: %s", sim.Summary())
	}
	if err := m.Core.HandleHello(h); err == nil || !strings.Contains(err.Error(), "has joined a copy") {
		t.Errorf("got %v", err)
	}
	if got := m.Core.Contacts()[1].Store; got != sim.Members[2].Store {
		t.Errorf("it takes store %x for node 3", got)
	}
}

func TestAnIntroductionThatLeadsNowhereIsForgotten(t *testing.T) {
	sim := listedCluster(t)
	m := sim.Members[1]
	m.Elect()
	h := copyOf(sim.Members[2])
	l := h.Newest.Unpack()
	l.Slot, l.Members[0].Store, l.Members[2].Store = 100, StoreID{98}, StoreID{99}
	h.Store, h.Newest, h.Applied, h.Done = StoreID{99}, l.Pack(), 100, 100
	if err := m.Core.HandleHello(h); err != nil || m.Core.Contacts()[0].Store != (StoreID{98}) {
		t.Fatalf("the test has not reached its case: %v", err)
	}
	for range 20 {
		m.Core.Probe().TimeOut()
	}
	if got := m.Core.Contacts()[0].Store; got != sim.Members[0].Store {
		t.Errorf("it still takes store %x for node 1, and so can never hear a leader", got)
	}
}

func TestASoleVoterThatCrashedBeforeApplyingItsListIsNoCopy(t *testing.T) {
	sim := withTwoLearners(t, Config{})
	first := sim.Members[0]
	sim.Now += 1000
	if err := first.Change(sim.ParseList("1+2")); err != nil {
		t.Fatal(err)
	}
	for first.Core.Probe().Applied() != 3 {
		first.SyncAll()
	}
	// It tells the learners that the list is chosen, and its own record of that is lost.
	for range 10 {
		net := sim.Net
		sim.Net = nil
		for _, p := range net {
			sim.Deliver(p)
		}
		sim.Members[1].SyncAll()
	}
	first.Start()
	if sim.Members[1].Core.Probe().Applied() != 3 || first.Core.Probe().Applied() != 2 {
		t.Fatalf("the test has not reached its case: %s", sim.Summary())
	}
	catchUp(first)
	if !first.Core.Ready() {
		t.Error(sim.Summary())
	}
}

func TestAStaleCopyOfAJoinerIsRejected(t *testing.T) {
	sim := withTwoLearners(t, Config{})
	leader, joiner := sim.Members[0], sim.Members[2]
	backup := cloneDisk(joiner)
	changeTo(t, leader, "1,2,3")
	settledRecords(sim)
	joiner.SwapDisk(backup)
	joiner.Start()
	sim.Quiesce()
	joiner.Core.Probe().EndProbation()
	if joiner.Core.RejectedAsStale() == 0 || !joiner.Core.OnProbation() {
		t.Errorf("%v%s", sim.Refused, sim.Summary())
	}
}

func TestAnUnstartedCopyOfAFounderIsRejectedByItself(t *testing.T) {
	sim := listedCluster(t)
	m := sim.Members[2]
	m.SwapDisk(logsim.Stored{})
	m.Start()
	sim.Quiesce()
	if !refusedWith(sim, "this store is a stale copy") || m.Core.Membership().State != MemberUnformed {
		t.Errorf("%v%s", sim.Refused, sim.Summary())
	}
}

func TestACopyBesideAJoinerIsTurnedAwayAndItsListIgnored(t *testing.T) {
	sim := withTwoLearners(t, Config{})
	changeTo(t, sim.Members[0], "1,2,3")
	h := copyOf(sim.Members[2])
	l := h.Newest.Unpack()
	l.Slot, l.Members = 100, l.Members[2:]
	h.Newest, h.Applied, h.Done = l.Pack(), 100, 100
	helloToOthers(sim, h)
	sim.Quiesce()
	if !refusedWith(sim, "second process on a copy") {
		t.Errorf("refused: %v", sim.Refused)
	}
	for _, m := range sim.Members {
		if m.Core.Membership().Newest.Slot == 100 || len(m.Core.Contacts()) != 2 {
			t.Error(sim.Summary())
		}
	}
}

func TestAJoinerThatIsNotUpPutsNobodyOnProbation(t *testing.T) {
	sim := listedCluster(t)
	sim.AddMachine(4, 1)
	changeTo(t, sim.Members[0], "1,2,3+4")
	expectElection(t, sim.Members[1])
}
