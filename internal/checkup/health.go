package checkup

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/internal/api"
)

// faultAdvice says what to do about each kind of api.Fault. A member that is down is left to
// addresses, which can say more, and a full disk to fullDisks.
var faultAdvice = map[string]struct{ severity, text string }{
	api.ConditionStoreLost: {api.Critical, `Its files were deleted, moved or replaced. Read "Disk failures" in the manual before you restart it`},
	api.ConditionDiskHung:  {api.Critical, "Check the kernel log and the volume. The member carries on by itself when the disk recovers"},
	api.ConditionStopping:  {api.Warning, "Stop no other member until it is back"},
	api.ConditionLearner:   {api.Warning, "Wait until it has caught up. In a new cluster, start all members. Otherwise read its log"},
	api.ConditionBehind:    {api.Warning, "Wait, or check its link, its disk and its CPU"},
	api.FaultLink:          {api.Warning, "Read the logs of both, and check the firewall in both directions. Stop no other member meanwhile"},
	api.FaultTwoVoters:     {api.Warning, `Start a third machine with "ticketd serve --members", or wait until it has caught up`},
	api.FaultChange:        {api.Warning, "Stop no member until it is done"},
}

const notReadyAdvice = "Read its log, which has the cause"

// health finds what keeps locks from being granted, or the cluster from surviving a failure.
func health(views []*api.Status) (found []api.Finding) {
	s := views[0]
	if !s.Ready {
		p := outage(s, capitalize(name(s)))
		found = append(found, finding(NotReady, api.Critical, []int{s.Node}, p.What, p.Meaning))
	} else if s.GrantsInS > 0 {
		p := waitingPeriod(s)
		found = append(found, finding(WaitingPeriod, api.Warning, nil, p.What, p.Meaning))
	}
	if s.Cluster == "" {
		return found
	}
	a := api.Assess(s)
	for _, f := range a.Faults {
		if advice, ok := faultAdvice[f.Kind]; ok {
			if s.Memory != nil {
				advice.text = cmp.Or(faultAdviceInMemory[f.Kind], advice.text)
			}
			found = append(found, finding(f.Kind, advice.severity, f.Nodes, f.What, advice.text))
		}
	}
	if a.Doubt != "" && s.Ready {
		found = append(found, finding(HealthUnknown, api.Warning, nil, a.Doubt,
			"They have not reported their health yet. If this lasts, read their logs"))
	}
	for _, other := range views[1:] {
		// During an outage nobody is ready, and a member's condition has been named already.
		if m := s.Member(other.Node); s.Ready && !other.Ready && m.Condition == "" && m.IsVoter() {
			found = append(found, Unready(other.Node, name(other), other.NotReady))
		}
	}
	return found
}

// Unready is about a server that says why it is not ready, or why it can give no status. node is 0
// if its number is not known.
func Unready(node int, server, why string) api.Finding {
	return finding(NotReady, api.Critical, known(node), fmt.Sprintf("%s is not ready: %s", server, why), notReadyAdvice)
}

func known(node int) []int {
	if node == 0 {
		return nil
	}
	return []int{node}
}

// staleNodes returns the members that any of the views knows to run on an older state of their store.
func staleNodes(views ...*api.Status) (nodes []int) {
	for _, m := range views[0].Members {
		if slices.ContainsFunc(views, func(s *api.Status) bool { return s.Member(m.Node).StaleStore }) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// staleStores warns against the obvious remedy: a stale copy passes unnoticed while the member that rejects it restarts.
func staleStores(views []*api.Status) []api.Finding {
	stale := staleNodes(views...)
	if stale == nil {
		return nil
	}
	voters := api.Voters(views[0].Members)
	sound := slices.DeleteFunc(slices.Clone(voters), func(m api.Member) bool { return slices.Contains(stale, m.Node) })
	quorumIsStale := 2*len(sound) <= len(voters)
	if views[0].Memory != nil {
		return []api.Finding{staleMemory(views[0], stale, quorumIsStale)}
	}
	advice := `If it is a second process on a copy, stop it. Otherwise stop that member, and read "Replace a machine" in the manual`
	if quorumIsStale { // They may serve out of the doctor's sight, and the record of their accuser may be what is wrong.
		advice = `If their disks were reverted or have lost writes, stop them first. Unless you can put their latest disks back, ` +
			`then run "ticketd recover" on a member that is not stale, as "Recover from the loss of a majority" in the manual says. ` +
			"If their disks are sound, replace the member that rejects them"
	}
	return []api.Finding{finding(StaleStore, api.Critical, stale,
		fmt.Sprintf("the store is a stale copy on %s, as after a disk was reverted to a snapshot", views[0].NameNodes(stale...)),
		"Restart no member: a stale copy can then pass for current, and a token be issued twice. "+advice)}
}

// addresses finds the members that others do not reach at their listed peer address.
func addresses(views []*api.Status) (found []api.Finding) {
	for _, m := range views[0].Members {
		if m.Condition == api.ConditionDiskHung || m.Condition == api.ConditionStoreLost || slices.Contains(staleNodes(views...), m.Node) {
			continue // that is why it does not answer
		}
		if f, unanswered := address(views, &m); unanswered {
			found = append(found, f)
		}
	}
	return found
}

func address(views []*api.Status, m *api.Member) (f api.Finding, unanswered bool) {
	var witnesses []int
	var fallback, dialError string
	for i, s := range views {
		seen := s.Member(m.Node)
		// Silence may be the fault of either side, and a member that is cut off blames all others. So
		// the word of another member counts only if it is ready, and has failed to connect.
		if s.Node != m.Node && seen.Unanswered() && (i == 0 || s.Ready && seen.DialError+seen.Fallback != "") {
			witnesses = append(witnesses, s.Node)
			fallback, dialError = cmp.Or(fallback, seen.Fallback), cmp.Or(dialError, seen.DialError)
		}
	}
	if witnesses == nil {
		return f, false
	}
	slices.Sort(witnesses)
	what := fmt.Sprintf("node %d does not answer at its listed address %s", m.Node, m.Peer)
	advice := "Tried by " + views[0].NameNodes(witnesses...)
	if dialError != "" {
		advice += " (" + dialError + ")"
	}
	inMemory := views[0].Memory != nil
	switch {
	case m.Applicant:
		what = views[0].NameNodes(m.Node) + " runs, and waits to become a member"
		advice = "After a restart it takes back its place by itself, once the others have a leader or found a new cluster. " +
			"If this lasts, read its log, which says what it waits for"
	case fallback != "" && inMemory:
		advice += fmt.Sprintf(". It is dialled at %s instead. Correct its name in DNS, or it cannot come back after a restart", fallback)
	case inMemory:
		advice += ". If it runs, read its log, which says what it waits for; you may have to open its port, or correct its name in DNS. " +
			"Otherwise start it, and it takes back its place by itself"
	case fallback != "":
		advice += fmt.Sprintf(". It is dialled at %s instead. Correct its name in DNS, or its address with \"ticket member set %d\"", fallback, m.Node)
	default:
		advice += fmt.Sprintf(`. If it runs, read its log, which says what it waits for; you may have to open its port, or correct its address `+
			`with "ticket member set %d". Otherwise start it, or read "Replace a machine" in the manual`, m.Node)
	}
	severity := api.Warning
	if (m.IsVoter() || inMemory) && !m.Up {
		severity = api.Critical
	}
	return finding(PeerAddress, severity, []int{m.Node}, what, advice), true
}

// UnreachableFromHere is about an address of a member that the others in the cluster of s reach. kind is "HTTP" or "client".
func UnreachableFromHere(s *api.Status, node int, kind, address string, why error) api.Finding {
	remedy := "Check DNS, the firewall and where it listens"
	if s.Memory == nil {
		remedy += fmt.Sprintf(`, or correct the address with "ticket member set %d"`, node)
	}
	effect := "Callers here fail when they are sent there. "
	if kind == "client" {
		effect = "While that node leads, our clients here depend on a follower's relay, and other clients fail. "
	}
	return finding(FromHere, api.Warning, []int{node},
		fmt.Sprintf("node %d cannot be reached from this machine at its listed %s address %s (%v)", node, kind, address, why),
		effect+remedy+". If this machine is not meant to reach it, run this command on one that is")
}

// redirects can only guess: a host that starts many short-lived clients looks the same, and is served.
// It leaves out the relayed hosts, whose clients are redirected before they ask for a relay.
func redirects(s *api.Status, relayed []string) (found []api.Finding) {
	for _, r := range s.Redirected {
		if isAmong(relayed, r.Host) {
			continue
		}
		found = append(found, finding(Redirects, api.Note, []int{s.Node},
			fmt.Sprintf("clients on %s keep being redirected: %d times in %s by %s", r.Host, r.Count, api.Seconds(r.ForS), name(s)),
			fmt.Sprintf(`If they do not know the leader, %s, and get no relay, they have no service: add it to their settings, or use "ticket member lead"`, s.Leader)))
	}
	return found
}
