package main

import (
	"fmt"
	"slices"

	"ticketing/internal/api"
)

// remarks are what ticket status says beside its verdict: the things that an operator who
// changes the members has to know, and that do not decide whether a failure is survived.
func (s *serverStatus) remarks() (lines []string) {
	if s.Change != nil {
		lines = append(lines, fmt.Sprintf("A change of the members is %s: %s.", changePhases[s.Change.Phase], s.Change.What))
	}
	for i := range s.Members {
		m := &s.Members[i]
		if !m.IsVoter() && m.Up {
			lines = append(lines, remarkOnLearner(m))
		}
		if m.Node != s.Node && m.Peer != "" && m.Unanswered() {
			lines = append(lines, fmt.Sprintf("Node %d does not answer at its listed address %s.", m.Node, m.Peer))
		}
	}
	return append(lines, s.remarksOnRedirects()...)
}

// completeLearners takes the learners' progress from the leader, which alone knows it. With one
// DNS name for all members, the operator cannot choose to ask the leader.
func (s *serverStatus) completeLearners() {
	i := slices.IndexFunc(s.views, func(view *serverStatus) bool { return view != nil && view.leads() })
	if i < 0 {
		return
	}
	for _, seen := range s.views[i].Members {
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

// remarksOnRedirects collects from all members, since only a follower sees such clients.
func (s *serverStatus) remarksOnRedirects() (lines []string) {
	for _, view := range append([]*serverStatus{s}, s.views...) {
		if view == nil {
			continue
		}
		for _, r := range view.Redirected {
			lines = append(lines, fmt.Sprintf("Clients on %s keep being redirected: %d times in %s by node %d.", printable(r.Host), r.Count, api.Seconds(r.ForS), view.Node))
		}
	}
	if lines != nil {
		lines = append(lines, fmt.Sprintf(`If they do not know the leader, %s, they have no service: add it to their settings, or use "ticket member lead".`, s.Leader))
	}
	return lines
}
