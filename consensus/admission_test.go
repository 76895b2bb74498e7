package consensus

import (
	"reflect"
	"slices"
	"testing"
)

// copyOf returns the hello of a process that starts on a copy of m's store at this moment.
func copyOf(m *member) *Hello {
	h, _ := m.core.Hello()
	copy(h.History[1:], h.History[:])
	h.History[0] = h.Self.Process
	h.Self.Incarnation++
	h.Self.Process += 1000
	h.KnownProcesses = [maxMembers]uint64{}
	return &h
}

// helloToOthers puts h on its way to the members other than the one that it claims to be.
func (sim *simulation) helloToOthers(h *Hello) {
	for _, to := range sim.members {
		if to.id != h.Node {
			sim.net = append(sim.net, packet{from: h.Node, to: to.id, hello: h})
		}
	}
}

// settledRecords returns the members' records once they know all about each other.
func (sim *simulation) settledRecords() (records []MembershipRecord) {
	sim.jump(helloInterval)
	sim.quiesce()
	for _, m := range sim.members {
		records = append(records, m.core.Membership())
	}
	return records
}

// expectElection has the members elect m, and fails if they don't.
func expectElection(t *testing.T, m *member) {
	t.Helper()
	m.elect()
	m.sim.quiesce()
	if !m.core.Ready() {
		t.Fatalf("member %d is not elected: %s; refused: %v", m.id, m.sim.summary(), m.sim.refused)
	}
}

func TestCopiesBesideTheirMembersAreTurnedAwayAndLeaveNoTrace(t *testing.T) {
	for copies := 1; copies <= 3; copies++ {
		sim := formedCluster(t, 3)
		before := sim.settledRecords()
		for _, m := range sim.members[:copies] {
			sim.helloToOthers(copyOf(m))
		}
		sim.quiesce()
		if !reflect.DeepEqual(sim.settledRecords(), before) {
			t.Errorf("%d copies have changed a member's record", copies)
		}
		for _, m := range sim.members[:copies] {
			found := Copy{Node: m.id, Process: copyOf(m).Self.Process}
			if n := len(slices.DeleteFunc(slices.Clone(sim.refused), func(err error) bool { return err != found })); n != 2 {
				t.Errorf("%d members have turned away the copy of member %d: %v", n, m.id, sim.refused)
			}
		}
		sim.members[0].crash(0)
		expectElection(t, sim.members[1])
	}
}

func TestACopyLeavesNoTraceWhileItsMemberIsDown(t *testing.T) {
	sim := formedCluster(t, 3)
	m := sim.members[2]
	h := copyOf(m)
	m.crash(0)
	sim.helloToOthers(h)
	sim.quiesce()
	m.start()
	sim.quiesce()
	sim.members[0].crash(0)
	expectElection(t, m)
	if len(sim.refused) != 0 {
		t.Errorf("refused: %v", sim.refused)
	}
}

// The copies' hellos come after each of the members' own, so each member would name a copy
// if it simply named the latest newcomer.
func TestMembersThatRestartBesideTheirCopiesFindEachOther(t *testing.T) {
	sim := formedCluster(t, 3)
	var copies []*Hello
	for _, m := range sim.members {
		copies = append(copies, copyOf(m))
		m.crash(0)
	}
	for _, m := range sim.members {
		m.start()
		m.syncAll()
	}
	for rounds := 0; len(sim.net) > 0 && rounds < 10; rounds++ {
		net := sim.net
		sim.net = nil
		for _, p := range net {
			to := sim.members[p.to-1]
			for _, h := range []*Hello{p.hello, copies[p.from-1]} {
				if err := to.core.HandleHello(h); err != nil && h == p.hello {
					t.Fatal(err)
				}
			}
			to.settle()
		}
		sim.net = slices.DeleteFunc(sim.net, func(p packet) bool { return p.hello == nil })
	}
	expectElection(t, sim.members[0])
}

// The process answered a ping and died. Its successor connects before the answer arrives.
func TestALateAnswerDoesNotTurnAwayARestartedMember(t *testing.T) {
	sim := formedCluster(t, 3)
	leader, m := sim.members[0], sim.members[1]
	old := m.hello
	m.crash(0)
	m.start()
	m.syncAll()
	sim.deliver(packet{from: m.id, to: leader.id, hello: copyOf(m)})
	sim.deliver(packet{from: m.id, to: leader.id, as: old, m: Message{Type: MsgPreVoteAnswer, Ballot: Ballot{Node: leader.id}}})
	sim.quiesce()
	if len(sim.refused) != 0 || !leader.core.AcceptsFrom(m.hello) {
		t.Errorf("the restarted member is not admitted; refused: %v", sim.refused)
	}
}

// Copies of all members have run as a cluster of their own, and replaced a store there.
func TestACopyDoesNotBringItsListOfStores(t *testing.T) {
	sim := formedCluster(t, 3)
	before := sim.settledRecords()
	h := copyOf(sim.members[1])
	h.Stores[2], h.At = StoreID{99}, 100
	sim.deliver(packet{from: 2, to: 1, hello: h})
	sim.quiesce()
	if !reflect.DeepEqual(sim.settledRecords(), before) {
		t.Error("a member's record has changed")
	}
}
