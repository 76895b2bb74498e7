package node

import (
	"fmt"
	"testing"

	"ticketing/consensus"
	"ticketing/node/edge"
)

func TestCommandsGatherWhileThePreviousEntryIsSynced(t *testing.T) {
	for name, endWait := range map[string]func(tr *trio, leader *replica){
		"own disk first": func(_ *trio, leader *replica) { leader.sync() },
		"followers first": func(tr *trio, leader *replica) {
			for tr.frozen = leader; tr.round(); {
			}
		},
	} {
		tr := newTrio(t)
		leader := tr.leader(nil)
		tr.follower(leader)
		c, before := leader.open(edge.V2{}), leader.node.core.State().Last
		for i := range 4 {
			leader.acquire(c, fmt.Sprint("key", i), 0, 60, 1)
			leader.flush()
			for _, s := range leader.out.Sends {
				tr.replicas[s.To-1].node.Message(leader.id(), &s.Message)
			}
		}
		if entries := leader.node.core.State().Last - before; entries != 1 || leader.out.Wake <= leader.now {
			t.Errorf("%s: %d entries during one sync; at %d the next round is wanted at %d", name, entries, leader.now, leader.out.Wake)
		}
		endWait(tr, leader)
		leader.flush()
		if entries, left := leader.node.core.State().Last-before, leader.node.pending.unproposedBytes(); entries != 2 || left > 0 {
			t.Errorf("%s: %d entries, and %d bytes are not proposed", name, entries, left)
		}
	}
}

func TestABusyLeaderLeavesTheCommitIndexToTheNextEntryOrHeartbeat(t *testing.T) {
	const most = 3
	tr := newTrio(t, func(c *Config) { c.Consensus.CommitNoticesMax = most })
	leader := tr.leader(nil)
	follower, c := tr.follower(leader), leader.open(edge.V2{})
	heartbeat := false
	tr.drop = func(_ consensus.NodeID, s *consensus.Send) bool {
		heartbeat = heartbeat || s.Message.Type == consensus.MsgHeartbeat
		return false
	}
	awaitHeartbeat := func() {
		heartbeat = false
		tr.pass(func() bool { return heartbeat })
	}
	lag := func() int { return leader.node.table.Keys() - follower.node.table.Keys() }
	for burst := range 2 {
		awaitHeartbeat()
		for i, want := range []int{0, 0, 0, 1, 1, 1} {
			leader.acquire(c, fmt.Sprint("key", 10*burst+i), 0, 60, 1)
			for tr.round() {
			}
			if lag() != want {
				t.Errorf("burst %d, entry %d: the follower lacks %d keys, want %d", burst, i, lag(), want)
			}
		}
		if awaitHeartbeat(); lag() != 0 {
			t.Errorf("burst %d: the follower lacks %d keys after a heartbeat", burst, lag())
		}
	}
}
