package backend

import (
	"time"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/loop/transport"
	"ticketing/node"
	"ticketing/storage"
)

// members describes all members from this node's point of view.
func (b *Backend) members(self *api.Status, v *loopSnapshot) []api.Member {
	st := &v.node.Consensus
	lag := uint64(st.Heard - st.Applied)
	if b.cfg.Member == nil {
		only := api.Member{Node: 1, Client: self.Leader, Kind: api.KindVoter, Role: storage.ModeSingle.String(), Up: self.Ready, Lag: &lag}
		describeHealth(&only, &v.node.Health[0])
		return []api.Member{only}
	}
	var list []api.Member
	for _, m := range v.list.Members {
		i := m.Node - 1
		seen := &v.members[i]
		one := api.Member{Node: int(m.Node), Client: m.Client, Peer: m.Peer, HTTP: m.HTTP, Fallback: seen.link.Fallback, WaitingFor: seen.waitingFor,
			TLS: m.TLS, Store: showID(m.Store), DialError: seen.link.DialError,
			RoundTripS: seen.link.RoundTrip.Seconds(), ShortestRoundTripS: seen.link.ShortestRoundTrip.Seconds(),
			QuorumRoundTripS: time.Duration(seen.pace.QuorumRoundTrip).Seconds(), CPUWaitS: time.Duration(seen.pace.CPUWait).Seconds()}
		one.StaleStore = seen.stale
		switch {
		case m.Node == b.cfg.Member.Self:
			one.Role, one.Up, one.Lag = self.Role, self.Ready, &lag
		case v.node.Followers != nil:
			describeFollower(&one, &v.node.Followers[i], st.Commit)
		default:
			one.Up = seen.up
			if m.Node == st.Leader {
				one.Role = consensus.RoleLeader.String()
			}
		}
		describeHealth(&one, &v.node.Health[i])
		one.Applicant = seen.link.Applicant && !one.Up
		one.Kind = kindOf(m, &one)
		list = append(list, one)
	}
	return list
}

// kindOf takes a learner for a spare only on its own word, which any member can have.
func kindOf(listed consensus.Member, m *api.Member) string {
	switch {
	case listed.Voter:
		return api.KindVoter
	case m.Up && !m.Unreported && m.Condition != api.ConditionLearner:
		return api.KindSpare
	}
	return api.KindLearner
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
	m.DiskFull = h.Shortages.DiskSpace
	m.RefusesClients = h.Shortages.Connections
	for i, reaches := range h.Reaches {
		if !reaches {
			m.Unreached = append(m.Unreached, i+1)
		}
	}
}

// memberView is what the node and the loop know of a member, beyond node.Status.
type memberView struct {
	up, stale  bool
	link       transport.Link
	pace       node.Pace
	waitingFor string // of a learner
}

// viewMembers returns the views by NodeID-1. links is in the same order, and may be shorter.
func viewMembers(n *node.Node, links []transport.Link) (views [consensus.MaxMembers]memberView) {
	for i := range views {
		id := consensus.NodeID(i + 1)
		views[i] = memberView{up: n.Up(id), stale: n.HasStaleStore(id), pace: n.Pace(id), waitingFor: n.Learner(id)}
	}
	for i, link := range links {
		views[i].link = link
	}
	return views
}

func showRedirected(hosts []node.Redirected) (shown []api.Redirected) {
	for _, h := range hosts {
		shown = append(shown, api.Redirected{Host: h.Host, Count: h.Count, ForS: time.Duration(h.Last - h.First).Seconds()})
	}
	return shown
}
