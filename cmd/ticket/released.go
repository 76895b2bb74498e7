package main

import (
	"cmp"
	"context"
	"sync"

	"ticketing/internal/api"
)

// askUnreported completes s with the view of each member whose health the server does not
// know. Members of releases 1.0.0 and 1.1.0 neither send reports to the others nor read
// them, but their /status says whom they reach. A member that cannot be asked stays unreported.
func (a *adminClient) askUnreported(s *serverStatus) {
	views := make([]*serverStatus, len(s.Members))
	var asking sync.WaitGroup
	for i := range s.Members {
		m := &s.Members[i]
		if s.released() {
			m.Unreported, m.Condition = true, conditionOf(m)
		}
		if m.Unreported && m.Up && m.Node != s.Node {
			asking.Go(func() { views[i] = a.statusOfMember(context.Background(), s, m.HTTP) })
		}
	}
	asking.Wait()
	for i, view := range views {
		m := &s.Members[i]
		answered := view != nil && view.Node == m.Node && len(view.Members) == len(s.Members)
		if answered {
			adoptView(s.Members, m, view)
		}
		s.hasUncheckedDisk = s.hasUncheckedDisk || m.Unreported || answered && view.released()
	}
}

// adoptView adds to members what m, which is one of them, says in its own status.
func adoptView(members []api.Member, m *api.Member, view *serverStatus) {
	m.Up, m.Unreported = view.Ready, false
	for i, seen := range view.Members {
		if !seen.Up && seen.Node != m.Node {
			m.Unreached = append(m.Unreached, seen.Node)
		}
		members[i].Condition = cmp.Or(members[i].Condition, conditionOf(&seen))
	}
}

// conditionOf also understands a member as a released server describes it.
func conditionOf(m *api.Member) string {
	switch {
	case m.Condition != "":
		return m.Condition
	case m.Role == "learner":
		return api.ConditionLearner
	case m.FarBehind():
		return api.ConditionBehind
	}
	return ""
}
