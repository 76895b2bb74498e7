package node

import (
	"testing"

	"ticketing/consensus"
	"ticketing/node/edge"
)

func TestASoleVoterListensBeforeItGrants(t *testing.T) {
	m := newFleet(t, 1).leader()
	m.reopen()
	c := m.open(edge.V2{})
	m.acquire(c, "k", 0, 60, 1)
	m.pass(listenTime - 1)
	if s := m.node.Status(); len(m.got[c]) > 0 || s.Serving || !s.Listening {
		t.Fatalf("it has answered %v, and its status is %+v", m.got[c], s)
	}
	m.pass(1)
	expectIn(t, m.got[c], "A ")
}

// initAgain runs a new store on the first machine, as "ticketd init --address" makes it.
func (f *fleet) initAgain() *machine {
	list := founders(1)
	list.Cluster, list.Members[0].Store = consensus.ClusterID{2}, f.nextStore()
	return f.start(1, addressesAt(1), list)
}

func TestASoleVoterListensInFullHoweverLongItsStartTakes(t *testing.T) {
	f := newFleet(t, 1)
	f.stop(1)
	m := f.initAgain()
	f.now += 2 * listenTime
	f.wait(listenTime - second/10)
	if m.node.Serving() {
		t.Fatal("it serves before anybody had the time to dial it")
	}
	f.leader()
}

func TestANewClusterOnTheMachineOfAMemberGrantsNothing(t *testing.T) {
	f := newFleet(t, 1)
	f.join(0)
	f.join(0)
	f.expect(ids(1, 2, 3), nil)
	f.stop(1)
	leader := f.leader()
	leader.acquire(leader.open(edge.V2{}), "k", 0, 6000, 1)
	f.wait(testElection)

	m := f.initAgain()
	m.settle() // a client is quicker than the members
	c := m.open(edge.V2{})
	m.acquire(c, "k", 0, 60, 2)
	m.settle()
	f.wait(testElection)
	f.stop(2, 3) // they need not keep telling it
	f.wait(2 * listenTime)
	m.expect(c, "E no_leader")
	if s := m.node.Status(); s.Serving || s.Listening || s.ClaimedBy == 0 {
		t.Errorf("its status is %+v", s)
	}
}

func TestAnotherClusterDoesNotStopASoleVoterThatServes(t *testing.T) {
	f := newFleet(t, 1)
	f.join(0)
	f.join(0)
	f.expect(ids(1, 2, 3), nil)
	f.stop(1, 2, 3)
	m := f.initAgain()
	f.leader()
	f.machines[1].off = false
	f.wait(2 * listenTime)
	if !m.node.Serving() {
		t.Error("it has stopped")
	}
}

func TestALearnerOfASoleVoterDoesNotListen(t *testing.T) {
	f := newFleet(t, 1)
	m := f.join(0)
	f.wait(testElection)
	if m.node.Status().Listening {
		t.Error("it takes itself for the only voter")
	}
}
