package node

import (
	"reflect"
	"testing"

	"ticketing/consensus"
	"ticketing/node/edge"
)

// noticeTime is how long the members may take to learn of a fault, or of its end.
const noticeTime = 6 * testElection

// healthyTrio returns a cluster with its leader and its followers.
func healthyTrio(t *testing.T, change ...func(*Config)) (tr *trio, leader, a, b *replica) {
	tr = newTrio(t, change...)
	leader = tr.leader(nil)
	tr.wait(noticeTime)
	tr.expectHealth(tr.replicas[:], func([]MemberHealth) {})
	return tr, leader, tr.replicas[leader.id()%3], tr.replicas[(leader.id()+1)%3]
}

// expectHealth checks that the observers see a healthy cluster, except for the faults.
func (tr *trio) expectHealth(observers []*replica, faults func(want []MemberHealth)) {
	tr.t.Helper()
	want := make([]MemberHealth, 3)
	for i := range want {
		want[i].Reaches = []bool{true, true, true}
	}
	faults(want)
	for _, r := range observers {
		if got := r.node.Status().Health; !reflect.DeepEqual(got, want) {
			tr.t.Errorf("node %d sees %v, want %v", r.id(), got, want)
		}
	}
}

func (tr *trio) write(leader *replica) {
	leader.acquire(leader.open(edge.V2{}), "k", 0, 60, 1)
	tr.wait(noticeTime)
}

func TestTheLeaderLearnsOfAOneWayLinkBetweenItsFollowers(t *testing.T) {
	tr, leader, a, b := healthyTrio(t)
	tr.drop = func(from consensus.NodeID, s *consensus.Send) bool { return from == a.id() && s.To == b.id() }
	tr.wait(noticeTime)
	tr.expectHealth([]*replica{leader}, func(want []MemberHealth) {
		want[a.id()-1].Reaches[b.id()-1], want[b.id()-1].Reaches[a.id()-1] = false, false
	})
	tr.drop = nil
	tr.wait(noticeTime)
	tr.expectHealth(tr.replicas[:], func([]MemberHealth) {})
}

func TestAllMembersLearnOfASickStoreInAnIdleCluster(t *testing.T) {
	var stores [3]Condition
	tr, _, _, _ := healthyTrio(t, func(cfg *Config) {
		cfg.StoreCondition = func() Condition { return stores[cfg.Consensus.Node-1] }
	})
	for i := range stores {
		for _, stores[i] = range []Condition{DiskHung, StoreLost, Healthy} {
			tr.wait(testElection / 2) // a change does not wait for the next ping
			tr.expectHealth(tr.replicas[:], func(want []MemberHealth) { want[i].Condition = stores[i] })
		}
	}
}

func TestAllMembersLearnOfAShortageAndOfItsEnd(t *testing.T) {
	var shortages [3]Shortages
	tr, _, _, _ := healthyTrio(t, func(cfg *Config) {
		cfg.Shortages = func() Shortages { return shortages[cfg.Consensus.Node-1] }
	})
	for i := range shortages {
		for _, shortages[i] = range []Shortages{{DiskSpace: true}, {DiskSpace: true, Connections: true}, {Connections: true}, {}} {
			tr.wait(testElection / 2)
			tr.expectHealth(tr.replicas[:], func(want []MemberHealth) { want[i].Shortages = shortages[i] })
		}
	}
}

func TestAFollowerThatGetsNoEntriesIsBehind(t *testing.T) {
	tr, leader, a, _ := healthyTrio(t)
	tr.drop = func(_ consensus.NodeID, s *consensus.Send) bool {
		return s.To == a.id() && s.Message.Type == consensus.MsgAccept
	}
	tr.write(leader)
	tr.expectHealth(tr.replicas[:], func(want []MemberHealth) { want[a.id()-1].Condition = Behind })
	tr.drop = nil
	tr.wait(noticeTime)
	tr.expectHealth(tr.replicas[:], func([]MemberHealth) {})
}

func TestLostAcknowledgementsAreNoSignOfAHungDisk(t *testing.T) {
	tr, leader, a, _ := healthyTrio(t)
	tr.drop = func(from consensus.NodeID, s *consensus.Send) bool {
		return from == a.id() && s.Message.Type == consensus.MsgAccepted
	}
	tr.write(leader)
	tr.expectHealth(tr.replicas[:], func([]MemberHealth) {})
}

func TestTheReportOfAMemberThatIsDownDoesNotCount(t *testing.T) {
	tr, leader, a, b := healthyTrio(t)
	tr.cut = a.id()
	tr.wait(noticeTime)
	tr.expectHealth([]*replica{leader, b}, func(want []MemberHealth) {
		want[a.id()-1].Reaches = nil
		want[leader.id()-1].Reaches[a.id()-1], want[b.id()-1].Reaches[a.id()-1] = false, false
	})
}

func TestAReportTravelsInTheCommitIndexOfAPing(t *testing.T) {
	members := [consensus.MaxMembers]memberReport{{true, StoreLost}, {false, Behind}, {true, Healthy}, {true, Learner}, {true, DiskHung}}
	for _, r := range []report{{}, {members: members}, {members: members, redirecting: true}, {rollCall: true}} {
		m := r.ping(2)
		if got, ok := reportIn(&m); !ok || got != r {
			t.Errorf("%v arrives as %v, %v", r, got, ok)
		}
		m.Commit = consensus.Ping(2).Commit
		if !reflect.DeepEqual(m, consensus.Ping(2)) {
			t.Errorf("more than the commit index differs from a ping: %+v", m)
		}
	}
	if r, ok := reportIn(new(consensus.Ping(2))); ok {
		t.Errorf("a plain ping is taken for the report %v", r)
	}
}

func TestARestartedMemberIsNotTakenForStopping(t *testing.T) {
	disconnect := func(leader, member *replica) { leader.node.PeerDisconnected(member.id()) }
	endRound := func(leader, _ *replica) { leader.flush() }
	for name, afterLastReport := range map[string][]func(leader, member *replica){
		"the connection ends in a later round":    {endRound, disconnect, endRound},
		"the connection ends in the same round":   {disconnect, endRound},
		"the new process comes in the same round": {disconnect},
		"the connection outlasts the process":     {endRound},
	} {
		t.Run(name, func(t *testing.T) {
			tr, leader, member, _ := healthyTrio(t, withStores)
			last := member.node.ownReport()
			last.members[member.id()-1].condition = Stopping
			leader.node.Message(member.id(), new(last.ping(member.id())))
			for _, event := range afterLastReport {
				event(leader, member)
			}
			leader.node.member(member.id()).process++ // so that the next hello is from another process
			tr.sayHello(member)

			// The member answers, but its first report has not come yet.
			leader.node.member(member.id()).watchdog.answered = true
			leader.flush()
			tr.expectHealth([]*replica{leader}, func(want []MemberHealth) { want[member.id()-1].Reaches = nil })
			if why := leader.node.unfit(member.id()); why != "" {
				t.Errorf("a change of the members is refused, because the member %s", why)
			}
		})
	}
}
