package operate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/api"
	"ticketing/internal/checkup"
)

// remarks are what ticket status says beside its verdict: whether it has reached the leader, how far a
// change of the members has come, and the findings.
func (s *clusterView) remarks(paint output.Painter) string {
	var text strings.Builder
	if leader := s.unreachedLeader(); leader != nil {
		fmt.Fprintf(&text, "This is the view of %s, because the leader has not answered over HTTP. "+
			"If clients cannot reach %s either, choose another leader with \"ticket member lead\" on its machine.\n", s.NameNodes(s.Node), s.NameNodes(leader.Node))
	}
	if s.Change != nil {
		fmt.Fprintf(&text, "A change of the members is %s: %s.\n", changePhases[s.Change.Phase], s.Change.What)
	}
	for i := range s.Members {
		if m := &s.Members[i]; !m.IsVoter() && m.Up {
			fmt.Fprintln(&text, remarkOnLearner(m))
		}
	}
	return text.String() + renderFindings(slices.Concat(s.splitBrain, checkup.Examine(time.Now(), s.allViews()...)), paint)
}

// leaderView returns the status of another member that leads, or nil.
func (s *clusterView) leaderView() *remote.ServerStatus {
	if i := slices.IndexFunc(s.views, func(view *remote.ServerStatus) bool { return view != nil && view.Leads() }); i >= 0 {
		return s.views[i]
	}
	return nil
}

// unreachedLeader returns the member that leads according to s, if askMembers has had no answer from it. Otherwise
// it returns nil. The members may well reach a leader that is cut off from this machine, and from the clients.
func (s *clusterView) unreachedLeader() *api.Member {
	for i, view := range s.views {
		m := &s.Members[i]
		isOtherLeader := m.Role == "leader" && m.Node != s.Node
		if s.Ready && isOtherLeader && view == nil {
			return m
		}
	}
	return nil
}

// completeLearners takes the learners' progress from the leader, which alone knows it. With one
// DNS name for all members, the operator cannot choose to ask the leader.
func (s *clusterView) completeLearners() {
	leader := s.leaderView()
	if leader == nil {
		return
	}
	for _, seen := range leader.Members {
		if j := slices.IndexFunc(s.Members, func(m api.Member) bool { return m.Node == seen.Node && !m.IsVoter() }); j >= 0 {
			s.Members[j].Lag, s.Members[j].WaitingFor = seen.Lag, seen.WaitingFor
		}
	}
}

var changePhases = map[string]string{"checking": "waiting for the new voters to answer", "pending": "in the log", "spreading": "being applied"}

func remarkOnLearner(m *api.Member) string {
	remark := fmt.Sprintf("Node %d is a learner, and has no vote yet", m.Node)
	if m.Kind == api.KindSpare {
		remark = fmt.Sprintf("Node %d is a spare, and has caught up", m.Node)
	}
	if m.WaitingFor != "" {
		remark += "; it waits for " + m.WaitingFor
	}
	return remark + "."
}

// allViews returns s and the other members' statuses, as package checkup takes them.
func (s *clusterView) allViews() []*api.Status {
	views := []*api.Status{&s.Status}
	for _, view := range s.views {
		if view != nil {
			views = append(views, &view.Status)
		}
	}
	return views
}
