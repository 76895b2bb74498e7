package node

import (
	"slices"
	"testing"

	"ticketing/consensus"
)

func TestOnlyTheLeaderPlansAndAJoinThatIsFulfilledChangesNothing(t *testing.T) {
	tr := newTrio(t, withStores)
	leader := tr.leader(nil)
	f := tr.follower(leader)
	tr.wait(second)
	join := MemberRequest{Join: &JoinRequest{Store: consensus.StoreID{2}}}
	if list, err := leader.node.PlanMembers(join); err != nil || !slices.Equal(list.Members, leader.node.core.List().Members) {
		t.Errorf("the leader plans %+v, %v", list, err)
	}
	if _, err := f.node.PlanMembers(join); err == nil {
		t.Error("a follower plans")
	}
}

func TestAHostIsReportedExactlyWithinTheLimits(t *testing.T) {
	n := newReplica(t).node
	last := n.now - redirectsGap + 1
	for h, want := range map[Redirected]int{
		{Count: redirectsReported, First: last - redirectsSpan, Last: last}:         1,
		{Count: redirectsReported - 1, First: last - redirectsSpan, Last: last}:     0,
		{Count: redirectsReported, First: last - redirectsSpan + 1, Last: last}:     0,
		{Count: redirectsReported, First: last - redirectsSpan - 1, Last: last - 1}: 0,
	} {
		if n.stats.redirects = (redirects{leader: n.lead.leader, hosts: []Redirected{h}}); len(n.Redirected()) != want {
			t.Errorf("%+v is reported %d times", h, len(n.Redirected()))
		}
	}
}
