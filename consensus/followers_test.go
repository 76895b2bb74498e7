package consensus_test

import (
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

// Only a leader reports followers: which of them respond, and their progress.
func TestALeaderShowsItsFollowers(t *testing.T) {
	sim := formedCluster(t, 3)
	leader := sim.Members[0]
	leader.Propose()
	sim.Quiesce()
	leader.Heartbeat()
	sim.Quiesce()
	for n := NodeID(2); n <= 3; n++ {
		if f, _ := leader.Core.Follower(n); !f.Alive || f.Learner || f.Has != leader.Core.State().Commit {
			t.Errorf("member %d: %+v at commit %d", n, f, leader.Core.State().Commit)
		}
	}
	if got, ok := sim.Members[1].Core.Follower(3); ok {
		t.Errorf("a follower shows %+v", got)
	}
	sim.Members[2].Crash(0)
	at := leader.Core.State().Commit
	for range 3 {
		leader.Propose()
		sim.Quiesce()
	}
	sim.Now += float64(leader.Core.Config().ElectionTimeout)
	leader.Heartbeat()
	sim.Quiesce()
	if f, _ := leader.Core.Follower(3); f.Alive || f.Has != at || leader.Core.State().Commit != at+3 {
		t.Errorf("one that is down: %+v, and it was at %d of %d", f, at, leader.Core.State().Commit)
	}
	if f, _ := leader.Core.Follower(2); !f.Alive || f.Has != at+3 {
		t.Errorf("one that is up: %+v", f)
	}
}

// A follower shows how far the leader is, though it lacks what comes before.
func TestAFollowerShowsWhatItLacks(t *testing.T) {
	sim := formedCluster(t, 3)
	leader := sim.Members[0]
	at := sim.Members[2].Core.State().Commit
	accept := func(p logsim.Packet) bool { return p.To == 3 && p.M.Type == MsgAccept }
	for range 4 {
		leader.Propose()
		sim.QuiesceBut(accept)
	}
	leader.Heartbeat()
	sim.QuiesceBut(accept)
	if st := sim.Members[2].Core.State(); st.Commit > at+1 || st.Heard != leader.Core.State().Commit || st.Heard < at+4 {
		t.Errorf("%+v, and the leader is at %d", st, leader.Core.State().Commit)
	}
	if st := leader.Core.State(); st.Heard != st.Commit {
		t.Errorf("the leader: %+v", st)
	}
}
