package operate

import (
	"cmp"

	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/api"
	"ticketing/internal/checkup"
)

// completeUnreported completes s with the view of each member whose health the server does not
// know. Members of releases 1.0.0 and 1.1.0 neither send reports to the others nor read
// them, but their /status says whom they reach. A member that cannot be asked stays unreported.
func (s *clusterView) completeUnreported() {
	for i := range s.Members {
		if m := &s.Members[i]; s.Released() {
			m.Unreported, m.Condition = true, conditionOf(m)
		}
	}
	for i, view := range s.views {
		m := &s.Members[i]
		if !m.IsVoter() {
			continue
		}
		answered := m.Unreported && view != nil && len(view.Members) == len(s.Members)
		if answered {
			adoptView(s.Members, m, view)
		}
		s.hasUncheckedDisk = s.hasUncheckedDisk || m.Unreported || answered && view.Released()
	}
}

// completeShortages completes s with the full disks and connections of the members that have answered.
// Those of releases up to 1.5.0 do not tell the others.
func (s *clusterView) completeShortages() {
	for _, view := range s.allViews() {
		checkup.AddShortages(&s.Status, view)
	}
}

// adoptView adds to members what m, which is one of them, says in its own status.
func adoptView(members []api.Member, m *api.Member, view *remote.ServerStatus) {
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
	case m.Role == "learner" && m.IsVoter():
		return api.ConditionLearner
	case m.FarBehind():
		return api.ConditionBehind
	}
	return ""
}
