package consensus

import "testing"

// Only a leader reports followers: which of them respond, and their progress.
func TestALeaderShowsItsFollowers(t *testing.T) {
	sim := formedCluster(t, 3)
	leader := sim.members[0]
	leader.propose()
	sim.quiesce()
	leader.heartbeat()
	sim.quiesce()
	for n := NodeID(2); n <= 3; n++ {
		if f, _ := leader.core.Follower(n); !f.Alive || f.Learner || f.Has != leader.core.commit {
			t.Errorf("member %d: %+v at commit %d", n, f, leader.core.commit)
		}
	}
	if got, ok := sim.members[1].core.Follower(3); ok {
		t.Errorf("a follower shows %+v", got)
	}
	sim.members[2].crash(0)
	at := leader.core.commit
	for range 3 {
		leader.propose()
		sim.quiesce()
	}
	sim.now += float64(leader.core.cfg.ElectionTimeout)
	leader.heartbeat()
	sim.quiesce()
	if f, _ := leader.core.Follower(3); f.Alive || f.Has != at || leader.core.commit != at+3 {
		t.Errorf("one that is down: %+v, and it was at %d of %d", f, at, leader.core.commit)
	}
	if f, _ := leader.core.Follower(2); !f.Alive || f.Has != at+3 {
		t.Errorf("one that is up: %+v", f)
	}
}

// A follower shows how far the leader is, though it lacks what comes before.
func TestAFollowerShowsWhatItLacks(t *testing.T) {
	sim := formedCluster(t, 3)
	leader := sim.members[0]
	at := sim.members[2].core.commit
	accept := func(p packet) bool { return p.to == 3 && p.m.Type == MsgAccept }
	for range 4 {
		leader.propose()
		sim.quiesceBut(accept)
	}
	leader.heartbeat()
	sim.quiesceBut(accept)
	if st := sim.members[2].core.State(); st.Commit > at+1 || st.Heard != leader.core.commit || st.Heard < at+4 {
		t.Errorf("%+v, and the leader is at %d", st, leader.core.commit)
	}
	if st := leader.core.State(); st.Heard != st.Commit {
		t.Errorf("the leader: %+v", st)
	}
}
