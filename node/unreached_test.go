package node

import (
	"fmt"
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/node/edge"
	"ticketing/test/kit/need"
)

func askForALock(r *replica) { r.acquire(r.open(edge.V2{}), "k", 0, 5, 1) }

func (r *replica) openFrom(address string) *edge.Conn {
	c := r.edge.Open(edge.V2{}, edge.Client{Address: address})
	c.Context = edge.V2{}
	return c
}

// findNoClient drives one roll call of r that finds nobody, and returns the member for which r makes way.
func (r *replica) findNoClient() consensus.NodeID {
	if r.node.NextRollCall(r.now) == nil {
		return 0
	}
	return r.node.NoteRollCall(Attendance{Best: Gone}, r.now)
}

// visit lets a client come to r once a second.
func (tr *trio) visit(r *replica, seconds int, client func(*replica)) {
	for range seconds {
		client(r)
		r.flush()
		tr.wait(second)
	}
}

func TestALeaderMakesWayOnlyForAFollowerThatKeepsRedirecting(t *testing.T) {
	need.Slow(t)
	probe := func(r *replica) { r.release(r.open(edge.V2{}), "k", 1) }
	callOverHTTP := func(r *replica) { r.acquire(r.open(edge.Gateway{}), "k", 0, 5, 1) }
	keepAlive := func(r *replica) { r.edge.Receive(r.open(edge.V2{}), []byte("\n")) }
	for _, c := range []struct {
		name     string
		play     func(tr *trio, follower *replica)
		makesWay bool
	}{
		{"requests", func(tr *trio, f *replica) { tr.visit(f, 4, askForALock) }, true},
		{"probes of spares", func(tr *trio, f *replica) { tr.visit(f, 4, probe) }, true},
		{"no clients", func(*trio, *replica) {}, false},
		{"keep-alives of spares", func(tr *trio, f *replica) { tr.visit(f, 4, keepAlive) }, false},
		{"the gateway", func(tr *trio, f *replica) { tr.visit(f, 4, callOverHTTP) }, false},
		{"clients that may still be on their way", func(tr *trio, f *replica) { tr.visit(f, 2, askForALock) }, false},
		{"a rare client", func(tr *trio, f *replica) {
			tr.visit(f, 1, askForALock)
			tr.wait(15 * second)
			tr.visit(f, 1, askForALock)
		}, false},
		{"clients that the leader will soon have forgotten", func(tr *trio, f *replica) {
			tr.visit(f, 4, askForALock)
			tr.wait(11 * second)
		}, false},
		{"a follower that has since been cut off", func(tr *trio, f *replica) {
			tr.visit(f, 4, askForALock)
			tr.cut = f.id()
			tr.wait(noticeTime)
		}, false},
		{"a follower whose disk hangs", func(tr *trio, f *replica) {
			f.node.cfg.StoreCondition = func() Condition { return DiskHung }
			tr.visit(f, 4, askForALock)
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			tr, leader, _, follower := healthyTrio(t)
			tr.wait(makeWayTenure)
			c.play(tr, follower)
			leader.findNoClient()
			tr.wait(second)
			want := leader
			if c.makesWay {
				want = follower
			}
			if got := tr.leader(nil); got != want {
				t.Errorf("node %d leads, want node %d", got.id(), want.id())
			}
		})
	}
}

func TestTheSuccessorKnowsWhichHostsItHasRedirected(t *testing.T) {
	tr, leader, _, follower := healthyTrio(t)
	connect := func(host string) *edge.Conn { return follower.openFrom(host + ":40000") }
	expect := func(when string, want ...string) {
		t.Helper()
		if got := follower.node.SentToLeader(); !slices.Equal(got, want) {
			t.Errorf("%s: the hosts are %q, want %q", when, got, want)
		}
	}
	tr.visit(follower, 1, func(r *replica) { r.acquire(connect("192.0.2.1"), "k", 0, 5, 1) })
	tr.wait(redirectsGap)
	expect("long after a redirect")

	var hosts []string
	for i := range recentHostsMax + 1 {
		hosts = append(hosts, fmt.Sprint("192.0.2.1", i))
		tr.visit(follower, 1, func(r *replica) { r.release(connect(hosts[i]), "k", 1) })
	}
	expect("after too many hosts have probed", hosts[1:]...)

	tr.wait(redirectsGap)
	tr.visit(follower, 4, func(r *replica) { r.acquire(connect("[2001:db8::1]"), "k", 0, 5, 1) })
	tr.handOver(leader, follower)
	expect("after the hand-over", "2001:db8::1")
}

func TestALeaderThatIsHandingOverDoesNotMakeWayToo(t *testing.T) {
	tr, leader, chosen, visited := healthyTrio(t)
	tr.wait(makeWayTenure)
	tr.visit(visited, 4, askForALock)
	if leader.node.NextRollCall(leader.now) == nil {
		t.Fatal("the leader does not look for its clients")
	}
	if err := leader.node.core.TransferTo(chosen.id()); err != nil {
		t.Fatal(err)
	}
	if leader.node.NoteRollCall(Attendance{Best: Gone}, leader.now) != 0 {
		t.Error("the leader would make way during a hand-over")
	}
}

// A client that follows no redirect, and always finds a follower, must not keep the cluster busy with hand-overs.
func TestTheLeadershipMakesWaySeldom(t *testing.T) {
	tr, leader, follower, _ := healthyTrio(t)
	var times []consensus.MonotonicTime
	for range 100 {
		tr.visit(follower, 1, askForALock)
		if leader.findNoClient() != 0 {
			times = append(times, leader.now)
			leader, follower = follower, leader
		}
	}
	if len(times) != 4 {
		t.Fatalf("the hand-overs came at %v, want two by each member", times)
	}
	if tenure := times[1] - times[0]; tenure < 13*second {
		t.Errorf("clients had only %d ns to find the new leader", tenure)
	}
	if interval := times[2] - times[0]; interval < 60*second {
		t.Errorf("a member made way again after %d ns", interval)
	}
}
