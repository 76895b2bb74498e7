package checkup

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/internal/api"
)

// This file has what differs for a cluster in memory. Such a cluster has no disk, refuses every change of its
// members, and repairs itself, so no text here may advise otherwise.

// RestartRisk is what to say of a cluster that is AtRisk.
const RestartRisk = "one more restart could cost all locks"

// faultAdviceInMemory overrides the texts of faultAdvice.
var faultAdviceInMemory = map[string]string{
	api.ConditionLearner: "A member that has restarted gets its vote back by itself, within seconds. If this lasts, read its log",
	api.ConditionBehind:  "Wait, or check its link and its CPU",
}

// AtRisk reports whether s is from a cluster in memory that serves, but has a fault and might not survive another.
func AtRisk(s *api.Status) bool {
	if s.Memory == nil || !s.Ready {
		return false
	}
	a := api.Assess(s)
	return !a.SurvivesLoss && a.Faults != nil
}

// inMemory finds what only a cluster in memory can have.
func inMemory(views []*api.Status) (found []api.Finding) {
	if views[0].Memory == nil {
		return nil
	}
	if AtRisk(views[0]) {
		found = append(found, finding(NoSpareVote, api.Warning, nil, RestartRisk,
			fmt.Sprintf("The locks last only while %d of the %d members have their votes and reach each other. Restart no healthy member",
				views[0].Memory.Quorum, len(views[0].Members))))
	}
	views = slices.DeleteFunc(slices.Clone(views), func(s *api.Status) bool { return s.Memory == nil })
	for _, s := range views {
		if s.Memory.StopHeldBack {
			found = append(found, finding(StopHeldBack, api.Warning, []int{s.Node},
				name(s)+" has been told to stop, and waits because that could cost all locks",
				"Start the members that are down, and mend the links between the others. It stops once it can be spared, and in any case after 30 s or a second signal"))
		}
		// A new cluster starts at the seed of the fastest clock, and the others catch up during its waiting period.
		if ahead := s.Memory.TokensAheadS; ahead > s.GrantsInS {
			found = append(found, finding(TokensAhead, api.Warning, []int{s.Node},
				fmt.Sprintf("the tokens are %s ahead of the seed from the clock of %s", api.Seconds(ahead), name(s)),
				"If all members restart, tokens could be issued again. Correct that clock if it is behind. Otherwise a founder's clock or "+
					"--token-floor was too high: before you restart all members, set --token-floor well above the last token"))
		}
	}
	return slices.Concat(found, repairBlocked(views), lastLoss(views))
}

// repairBlocked warns of a forgotten member while there is still time. It does no harm until the cluster is lost.
func repairBlocked(views []*api.Status) []api.Finding {
	var witnesses []int
	var where string
	for _, s := range views {
		if s.Memory.OtherSettingsAt != "" {
			witnesses = append(witnesses, s.Node)
			where = cmp.Or(where, s.Memory.OtherSettingsAt)
		}
	}
	if witnesses == nil {
		return nil
	}
	slices.Sort(witnesses)
	return []api.Finding{finding(RepairBlocked, api.Warning, witnesses,
		fmt.Sprintf("a member at %s has another --cluster, --members or --max-lease, or no --memory, and keeps contacting %s", where, views[0].NameNodes(witnesses...)),
		"While it runs, this cluster cannot repair itself after a loss. Stop it, or restart it with the settings of the others")}
}

// lastLoss reports the latest loss that any member has witnessed. Those that have restarted know of none.
func lastLoss(views []*api.Status) []api.Finding {
	var witness *api.Status
	for _, s := range views {
		if loss := s.Memory.LastLoss; loss != nil && (witness == nil || loss.AgoS < witness.Memory.LastLoss.AgoS) {
			witness = s
		}
	}
	if witness == nil {
		return nil
	}
	s, loss := views[0], witness.Memory.LastLoss
	severity, outlook := api.Warning, "The cluster has repaired itself, and grants locks again"
	switch ago := duration(loss.AgoS); {
	case s.Ready && s.GrantsInS > 0:
		outlook = "The cluster has repaired itself, and grants resume in " + api.Seconds(s.GrantsInS)
	case ago > lossNote:
		return nil
	case !s.Ready:
		outlook = "The cluster repairs itself while a majority of the machines runs"
	case ago > lossWarning:
		severity = api.Note
	}
	return []api.Finding{finding(LocksLost, severity, []int{witness.Node},
		fmt.Sprintf("all locks were lost: %s gave up the last cluster %s ago, because %s", name(witness), api.Seconds(loss.AgoS), loss.What),
		outlook+". The members' logs show why they ended or were cut off")}
}

// outageInMemory is outage for a member that cannot promise that held locks stay held.
func outageInMemory(s *api.Status, self string) *api.Problem {
	members, quorum := s.Electorate()
	votes := len(slices.DeleteFunc(members, func(m api.Member) bool { return !m.IsVoter() || !m.Up && m.Node != s.Node }))
	p := &api.Problem{Title: "No majority", ForS: s.Self().DownS,
		What: fmt.Sprintf("%s sees the votes of %d of the %d members, and needs %d", self, votes, len(s.Members), quorum)}
	switch {
	case s.Memory.GivesUpInS > 0:
		p.Title, p.What = "No leader", self+" has no leader, although a majority of the machines answers"
		p.Meaning = fmt.Sprintf("unless one is elected within %s, all locks are given up, and grants resume about %s after that.",
			api.Seconds(s.Memory.GivesUpInS), api.Seconds(s.MaxLeaseS))
	case votes < quorum && s.Role != "learner": // a learner may not have met the others yet
		p.Meaning = "nobody gets a lock until a majority runs again. If the others have ended, all locks are lost: " +
			"start them, and the cluster repairs itself. If only this node is cut off, the others still serve: check their pages."
	default:
		p.Title, p.What = "Not ready", self+" is not ready ("+s.NotReady+")"
		p.Meaning = "nobody gets a lock through it. Check its log, and whether another node leads."
	}
	return p
}

// staleMemory is about members that the others reject as stale copies.
func staleMemory(s *api.Status, nodes []int, quorumIsStale bool) api.Finding {
	advice := "If it is a second process, stop it. Otherwise restart the stale members, and no other, or a stale copy could pass for current"
	if quorumIsStale {
		advice = "Their restart costs all locks, so restart them only if they were restored. " +
			"Restart the member that rejects them only if they were not, or a stale copy could pass for current"
	}
	return finding(StaleStore, api.Critical, nodes,
		fmt.Sprintf("the memory is a stale copy on %s, as after a virtual machine was restored from a snapshot", s.NameNodes(nodes...)), advice)
}
