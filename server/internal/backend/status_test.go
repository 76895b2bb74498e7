package backend

import (
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/node"
)

// A member is ready while it can serve or redirect clients.
func TestWhenAMemberIsReady(t *testing.T) {
	status := func(role consensus.Role, leader consensus.NodeID, serving bool) *node.Status {
		return &node.Status{Consensus: consensus.State{Role: role, Leader: leader}, Serving: serving,
			Health: []node.MemberHealth{{Condition: node.Learner}}}
	}
	spare := func(leader consensus.NodeID) *node.Status {
		s := status(consensus.RoleLearner, leader, false)
		s.Health[0].Condition = node.Healthy
		return s
	}
	for _, tc := range []struct {
		status *node.Status
		want   string
	}{
		{status(consensus.RoleLeader, 2, true), ""},
		{status(consensus.RoleLeader, 2, false), "lost contact with a majority"},
		{status(consensus.RoleFollower, 1, false), ""},
		{status(consensus.RoleFollower, 0, false), "no leader"},
		{status(consensus.RoleCandidate, 0, false), "no leader"},
		{status(consensus.RoleLearner, 1, false), "not a voting member"},
		{status(consensus.RoleLearner, 0, false), "replace-store"},
		{spare(2), ""},
		{spare(0), "no leader"},
		{&node.Status{Listening: true}, "has just started"},
		{&node.Status{Forming: true}, "normal at the first start. If it lasts a minute"},
	} {
		got := ""
		if err := memberReady(tc.status, 1); err != nil {
			got = err.Error()
		}
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%v with leader %d: %q, want %q", tc.status.Consensus.Role, tc.status.Consensus.Leader, got, tc.want)
		}
	}
}
