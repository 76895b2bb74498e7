package consensus_test

import (
	"reflect"
	"slices"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

// copyOf returns the hello of a process that starts on a copy of m's store at this moment.
func copyOf(m *logsim.Member) *Hello {
	h, _ := m.Core.Hello()
	copy(h.History[1:], h.History[:])
	h.History[0] = h.Self.Process
	h.Self.Incarnation++
	h.Self.Process += 1000
	h.KnownProcesses = [MaxMembers]uint64{}
	return &h
}

// helloToOthers puts h on its way to the members other than the one that it claims to be.
func helloToOthers(sim *logsim.Simulation, h *Hello) {
	for _, to := range sim.Members {
		if to.ID != h.Node {
			sim.Net = append(sim.Net, logsim.Packet{From: h.Node, To: to.ID, Hello: h})
		}
	}
}

// settledRecords returns the members' records once they know all about each other.
func settledRecords(sim *logsim.Simulation) (records []MembershipRecord) {
	jump(sim, HelloInterval)
	sim.Quiesce()
	for _, m := range sim.Members {
		records = append(records, m.Core.Membership())
	}
	return records
}

// expectElection has the members elect m, and fails if they don't.
func expectElection(t *testing.T, m *logsim.Member) {
	t.Helper()
	m.Elect()
	m.Sim.Quiesce()
	if !m.Core.Ready() {
		t.Fatalf("member %d is not elected: %s; refused: %v", m.ID, m.Sim.Summary(), m.Sim.Refused)
	}
}

func TestCopiesBesideTheirMembersAreTurnedAwayAndLeaveNoTrace(t *testing.T) {
	for copies := 1; copies <= 3; copies++ {
		sim := formedCluster(t, 3)
		before := settledRecords(sim)
		for _, m := range sim.Members[:copies] {
			helloToOthers(sim, copyOf(m))
		}
		sim.Quiesce()
		if !reflect.DeepEqual(settledRecords(sim), before) {
			t.Errorf("%d copies have changed a member's record", copies)
		}
		for _, m := range sim.Members[:copies] {
			found := Copy{Node: m.ID, Process: copyOf(m).Self.Process}
			if n := len(slices.DeleteFunc(slices.Clone(sim.Refused), func(err error) bool { return err != found })); n != 2 {
				t.Errorf("%d members have turned away the copy of member %d: %v", n, m.ID, sim.Refused)
			}
		}
		sim.Members[0].Crash(0)
		expectElection(t, sim.Members[1])
	}
}

func TestACopyLeavesNoTraceWhileItsMemberIsDown(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.Members[2]
	h := copyOf(m)
	m.Crash(0)
	helloToOthers(sim, h)
	sim.Quiesce()
	m.Start()
	sim.Quiesce()
	sim.Members[0].Crash(0)
	expectElection(t, m)
	if len(sim.Refused) != 0 {
		t.Errorf("refused: %v", sim.Refused)
	}
}

// The copies' hellos come after each of the members' own, so each member would name a copy
// if it simply named the latest newcomer.
func TestMembersThatRestartBesideTheirCopiesFindEachOther(t *testing.T) {
	sim := formedCluster(t, 3)
	var copies []*Hello
	for _, m := range sim.Members {
		copies = append(copies, copyOf(m))
		m.Crash(0)
	}
	for _, m := range sim.Members {
		m.Start()
		m.SyncAll()
	}
	for rounds := 0; len(sim.Net) > 0 && rounds < 10; rounds++ {
		net := sim.Net
		sim.Net = nil
		for _, p := range net {
			to := sim.Members[p.To-1]
			for _, h := range []*Hello{p.Hello, copies[p.From-1]} {
				if err := to.Core.HandleHello(h); err != nil && h == p.Hello {
					t.Fatal(err)
				}
			}
			to.Settle()
		}
		sim.Net = slices.DeleteFunc(sim.Net, func(p logsim.Packet) bool { return p.Hello == nil })
	}
	expectElection(t, sim.Members[0])
}

// The process answered a ping and died. Its successor connects before the answer arrives.
func TestALateAnswerDoesNotTurnAwayARestartedMember(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, m := sim.Members[0], sim.Members[1]
	old := m.Hello
	m.Crash(0)
	m.Start()
	m.SyncAll()
	sim.Deliver(logsim.Packet{From: m.ID, To: leader.ID, Hello: copyOf(m)})
	sim.Deliver(logsim.Packet{From: m.ID, To: leader.ID, As: old, M: Message{Type: MsgPreVoteAnswer, Ballot: Ballot{Node: leader.ID}}})
	sim.Quiesce()
	if len(sim.Refused) != 0 || !leader.Core.AcceptsFrom(m.Hello) {
		t.Errorf("the restarted member is not admitted; refused: %v", sim.Refused)
	}
}

// Copies of all members have run as a cluster of their own, and replaced a store there.
func TestACopyDoesNotBringItsListOfStores(t *testing.T) {
	sim := formedCluster(t, 3)
	before := settledRecords(sim)
	h := copyOf(sim.Members[1])
	h.Stores[2], h.At = StoreID{99}, 100
	sim.Deliver(logsim.Packet{From: 2, To: 1, Hello: h})
	sim.Quiesce()
	if !reflect.DeepEqual(settledRecords(sim), before) {
		t.Error("a member's record has changed")
	}
}
