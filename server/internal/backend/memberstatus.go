package backend

import (
	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/node"
	"ticketing/storage"
)

// members describes all members from this node's point of view.
func (b *Backend) members(self *api.Status, v *loopSnapshot) []api.Member {
	st := &v.node.Consensus
	lag := uint64(st.Heard - st.Applied)
	if b.cfg.Member == nil {
		return []api.Member{{Node: 1, Client: self.Leader, Role: storage.ModeSingle.String(), Up: self.Ready, Lag: &lag,
			Condition: conditionNames[v.node.Health[0].Condition], Unreached: []int{}}}
	}
	var list []api.Member
	for i := range b.cfg.Member.Members {
		m := &b.cfg.Member.Members[i]
		one := api.Member{Node: int(m.Node), Client: m.Client, HTTP: m.HTTP, Fallback: v.fallbacks[i]}
		switch {
		case m.Node == b.cfg.Member.Self:
			one.Role, one.Up, one.Lag = self.Role, self.Ready, &lag
		case v.node.Followers != nil:
			describeFollower(&one, &v.node.Followers[i], st.Commit)
		default:
			one.Up = v.up[i]
			if m.Node == st.Leader {
				one.Role = consensus.RoleLeader.String()
			}
		}
		describeHealth(&one, &v.node.Health[i])
		list = append(list, one)
	}
	return list
}

// describeFollower fills in what the leader knows about a follower.
func describeFollower(m *api.Member, f *consensus.Follower, commit consensus.Slot) {
	m.Role, m.Up = consensus.RoleFollower.String(), f.Alive
	if f.Learner {
		m.Role = consensus.RoleLearner.String()
	}
	if f.Has != 0 {
		lag := uint64(commit - min(commit, f.Has))
		m.Lag = &lag
	}
}

var conditionNames = map[node.Condition]string{
	node.Behind:    api.ConditionBehind,
	node.Learner:   api.ConditionLearner,
	node.Stopping:  api.ConditionStopping,
	node.DiskHung:  api.ConditionDiskHung,
	node.StoreLost: api.ConditionStoreLost,
}

// describeHealth fills in what the members have reported.
func describeHealth(m *api.Member, h *node.MemberHealth) {
	m.Condition, m.Unreached, m.Unreported = conditionNames[h.Condition], []int{}, h.Reaches == nil
	for i, reaches := range h.Reaches {
		if !reaches {
			m.Unreached = append(m.Unreached, i+1)
		}
	}
}

// membersUp reports by NodeID-1 which of the other members have answered lately.
func membersUp(n *node.Node) []bool {
	up := make([]bool, consensus.MaxMembers)
	for i := range up {
		up[i] = n.Up(consensus.NodeID(i + 1))
	}
	return up
}
