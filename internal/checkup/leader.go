package checkup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ticketing/internal/api"
)

// slowLeader finds a leader that delays every call much more than another member would. It compares the
// members with each other, so it says nothing if all are equally far apart or equally short of CPU.
func slowLeader(views []*api.Status) []api.Finding {
	voters := slices.DeleteFunc(api.Voters(views[0].Members), func(m api.Member) bool { return !m.Up })
	i := slices.IndexFunc(voters, func(m api.Member) bool { return m.Role == "leader" })
	// Of two voters, both take part in every commit. A member that has just started has no figures.
	if i < 0 || len(voters) < 3 || slices.ContainsFunc(voters, func(m api.Member) bool { return m.QuorumRoundTripS == 0 }) {
		return nil
	}
	leader := voters[i]
	others := slices.DeleteFunc(voters, func(m api.Member) bool { return m.Node == leader.Node || !fitToLead(&m, views) })
	if len(others) == 0 {
		return nil
	}
	delay := func(m api.Member) float64 { return m.QuorumRoundTripS + wakeUpsPerCall*m.CPUWaitS }
	best := slices.MinFunc(others, func(a, b api.Member) int { return cmp.Compare(delay(a), delay(b)) })
	leaderName := views[0].NameNodes(leader.Node)
	bestName := views[0].NameNodes(best.Node)
	var what, otherwise string
	switch {
	case delay(leader) < 2*delay(best):
		return nil // it would only trade one problem for the other
	case isMuchLonger(wakeUpsPerCall*leader.CPUWaitS, wakeUpsPerCall*best.CPUWaitS):
		what = fmt.Sprintf("the leader, %s, is starved of CPU: it waits %v for a CPU whenever it wakes up, and %s only %v",
			leaderName, shortDuration(leader.CPUWaitS), bestName, shortDuration(best.CPUWaitS))
		otherwise = "Then check its CPU limit, and what else runs on its machine. If the problem follows the leadership, all members need more CPU"
	case isMuchLonger(leader.QuorumRoundTripS, best.QuorumRoundTripS):
		what = fmt.Sprintf("the leader, %s, is far from the other members: a round trip to a quorum takes it %v, and %s only %v",
			leaderName, shortDuration(leader.QuorumRoundTripS), bestName, shortDuration(best.QuorumRoundTripS))
		otherwise = "If it should lead because the clients are next to it, move another voter there"
	default:
		return nil
	}
	return []api.Finding{finding(SlowLeader, api.Warning, []int{leader.Node}, what,
		fmt.Sprintf(`That slows down every call. Let %s lead: "ticket member lead %d". %s`, bestName, best.Node, otherwise))}
}

func isMuchLonger(seconds, than float64) bool {
	return seconds >= slowLeaderFactor*than+slowLeaderExcess.Seconds()
}

// fitToLead reports whether nothing is known to be wrong with a member that is up.
func fitToLead(m *api.Member, views []*api.Status) bool {
	badDisk := slices.ContainsFunc(views, func(s *api.Status) bool { return s.Node == m.Node && disk(s) != nil })
	cutOff := slices.ContainsFunc(m.Unreached, func(node int) bool { return views[0].Member(node).Up })
	return m.Condition == "" && !m.DiskFull && !cutOff && !badDisk
}

// shortDuration is duration for figures that may be below a millisecond.
func shortDuration(seconds float64) time.Duration {
	const step = 100 * time.Microsecond
	return max(time.Duration(seconds*float64(time.Second)).Round(step), step)
}
