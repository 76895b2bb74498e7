package backend

import (
	"slices"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/internal/memberlist"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

func TestAChangeIsPutIntoWords(t *testing.T) {
	list := consensus.Founders(5)
	list.Members[4].Voter = false
	wanted := slices.Clone(list.Members[1:])
	wanted[0].Store, wanted[0].Voter = consensus.StoreID{1}, false
	wanted[1].Client = "e:1"
	wanted[3].Voter = true
	wanted = append(wanted, consensus.Member{Node: 7})
	got := showMemberChange(list, consensus.ChangeState{Phase: consensus.ChangePending, Wanted: wanted})
	if want := (api.Change{Phase: "pending", What: "node 1 leaves, node 2 gets a new store, node 3 moves to e:1, node 5 gets a vote, node 7 joins"}); *got != want {
		t.Errorf("got %+v", *got)
	}
	if got := showMemberChange(list, consensus.ChangeState{Wanted: wanted}); got != nil {
		t.Errorf("a change that is over is shown as %+v", *got)
	}
}

// A follower tells spares from learners by their reports, and numbers may have gaps.
func TestMembersAreThoseOfTheListInForce(t *testing.T) {
	b := &Backend{cfg: Config{Member: &memberlist.List{Self: 2}}}
	v := loopSnapshot{node: node.Status{Consensus: consensus.State{Leader: 4}, Health: make([]node.MemberHealth, 7)}}
	v.list.Members = []consensus.Member{{Node: 2, Voter: true}, {Node: 4, Voter: true}, {Node: 5}, {Node: 6}, {Node: 7}}
	for _, id := range []int{4, 5, 6} {
		v.members[id-1].up = true
		v.node.Health[id-1].Reaches = []bool{true, true, true, true, true, true, false}
	}
	v.node.Health[6-1].Condition = node.Learner
	var kinds []string
	members := b.members(&api.Status{}, &v)
	for _, m := range members {
		kinds = append(kinds, m.Kind)
	}
	if !slices.Equal(kinds, []string{"voter", "voter", "spare", "learner", "learner"}) {
		t.Errorf("the kinds are %q", kinds)
	}
	if m := members[1]; m.Node != 4 || m.Role != "leader" || !m.Up || !slices.Equal(m.Unreached, []int{7}) {
		t.Errorf("the leader is shown as %+v", m)
	}
}

// No command could undo that while the member leads.
func TestAMoveDoesNotDropTheAddressForHTTP(t *testing.T) {
	list := consensus.Founders(3)
	list.Members[0].HTTP = "a:3"
	if _, err := memberRequest(admin.MemberChange{Set: 1, Address: "e:1,e:2"}, list); err == nil || !strings.Contains(err.Error(), "add http=") {
		t.Errorf("got %v", err)
	}
	for node, address := range map[int]string{1: "e:1,e:2,http=e:3", 2: "e:1,e:2"} {
		if _, err := memberRequest(admin.MemberChange{Set: node, Address: address}, list); err != nil {
			t.Errorf("node %d: %v", node, err)
		}
	}
}
