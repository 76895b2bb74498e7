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
	if s := m.node.Status(); s.Serving || s.Listening || s.Claim == nil || s.Claim.Proven {
		t.Errorf("its status is %+v", s)
	}
}

func TestAnotherClusterStopsASoleVoterThatServesOnlyWithTheSecret(t *testing.T) {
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
		t.Fatal("a hello alone has stopped it")
	}

	c := m.open(edge.V2{})
	if !m.node.HandleClaim(strangersClaim) || m.node.HandleClaim(strangersClaim) {
		t.Error("the first claim is to be recorded, and no other")
	}
	m.acquire(c, "k", 0, 60, 1)
	f.wait(2 * listenTime)
	if s := m.node.Status(); s.Serving || s.Counts.Grants != 0 || s.Claim == nil || m.node.Retired() != consensus.NotRetired {
		t.Errorf("its status is %+v", s)
	}
}

var strangersClaim = Claim{Node: 2, Store: consensus.StoreID{0xee}, Host: "192.0.2.2", DialledAs: 1, Proven: true}

func TestAClaimStopsOnlyASoleVoterOfGenerationZeroAndOnlyIfItIsAStrangers(t *testing.T) {
	ignores := func(who string, m *machine, c Claim) {
		t.Helper()
		if m.node.HandleClaim(c) || m.node.Status().Claim != nil {
			t.Errorf("%s is withdrawn", who)
		}
	}
	f := newFleet(t, 1)
	voter, learner := f.leader(), f.join(0)
	f.wait(testElection)
	ignores("a learner", learner, strangersClaim)
	for _, own := range voter.node.List().Members {
		ignores("a sole voter that its own member has dialled", voter, Claim{Node: own.Node, Store: own.Store, DialledAs: 3, Proven: true})
	}
	f.join(0)
	f.expect(ids(1, 2, 3), nil)
	ignores("one of three voters", voter, strangersClaim)

	f.stop(1, 2, 3)
	recovered := founders(1)
	recovered.Cluster, recovered.Generation, recovered.Members[0].Store = consensus.ClusterID{2}, 1, f.nextStore()
	ignores("a recovered sole voter", f.start(1, addressesAt(1), recovered), strangersClaim)
}

func TestASoleVoterWithALearnerIsStoppedToo(t *testing.T) {
	f := newFleet(t, 1)
	voter := f.leader()
	f.join(0)
	f.wait(testElection)
	voter.node.HandleClaim(strangersClaim)
	if f.wait(2 * listenTime); voter.node.Serving() {
		t.Error("it serves")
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
