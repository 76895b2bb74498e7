package sim

import (
	"slices"

	"ticketing/consensus"
	"ticketing/node"
)

// alwaysAsked checks each list against the one before it. It differs only by what an open or
// interrupted command has asked for, and by promotions, so what is done stays done. And when a
// command is told that it is done, it is.
//
// Only a learner that answers at its address may be promoted, and only to an odd number of voters or in place of a lost
// one. The voters that stay must be a majority of one of the two lists.
type alwaysAsked struct {
	wishes []wish
}

type wish struct {
	*node.MemberRequest
	since consensus.Slot // of the list that was done when the command began
}

func (a *alwaysAsked) begins(sim *Simulation, r *node.MemberRequest) {
	a.wishes = append(a.wishes, wish{r, sim.checks.lists.latestSpread(sim).Slot})
}

func (a *alwaysAsked) any(is func(w wish) bool) bool { return slices.ContainsFunc(a.wishes, is) }

// done is called when h says that r is done. That must have been so at some time since r began.
func (a *alwaysAsked) done(h *host, r *node.MemberRequest, p node.Progress) {
	sim, lists := h.sim, &h.sim.checks.lists
	i := slices.IndexFunc(a.wishes, func(w wish) bool { return w.MemberRequest == r })
	w := a.wishes[i]
	a.wishes = slices.Delete(a.wishes, i, i+1)
	if r.Lead != 0 {
		if leader := h.node.Consensus().Leader; leader != r.Lead {
			checkChanges.failf("%v says that %v is done, but takes node %d for the leader", h, memberRequest(*r), leader)
		}
		sim.checks.stats.LeadsDone++
		return
	}
	if w.since == 0 && r.Join == nil && w.fulfilledIn(sim.firstMembers(), p) {
		return
	}
	for l := lists.latestSpread(sim); l.Slot != 0 && l.Slot >= w.since; l = lists.before(l.Slot) {
		if w.fulfilledIn(l, p) {
			return
		}
	}
	checkChanges.failf("%v says that %v is done, but the latest list that a majority of its voters has applied is %v",
		h, memberRequest(*r), memberList(lists.latestSpread(sim)))
}

func (w wish) fulfilledIn(l consensus.MemberList, p node.Progress) bool {
	switch {
	case w.Join != nil:
		m, ok := memberWith(l, w.Join.Store)
		return ok && m.Node == p.Node && (w.Join.Replaces == 0 || w.Join.Replaces == m.Node)
	case w.Set != nil:
		m, ok := l.Member(w.Set.Node)
		return ok && m.Addresses == w.Set.Addresses
	}
	return !slices.ContainsFunc(l.Members, w.removes)
}

func (w wish) removes(m consensus.Member) bool {
	return slices.Contains(w.Remove, m.Node) && slices.Contains(w.Among, m.Store)
}

// follows is called when next takes the place of before, which has slot 0 if next is the first.
func (a *alwaysAsked) follows(sim *Simulation, before, next consensus.MemberList) {
	wrong := func(what string) {
		f := checkChanges.failure("the list of slot %d %s", next.Slot, what)
		f.detail("before", "%v", memberList(before))
		f.detail("after", "%v", memberList(next))
		panic(f)
	}
	if before.Slot == 0 {
		if !a.namesFounders(sim, next) {
			wrong("is the first, and does not have the founders as they are")
		}
		return
	}
	if next.Cluster != before.Cluster || next.Generation != before.Generation {
		wrong("is of another cluster")
	}
	staying := 0
	for _, m := range before.Members {
		now, stays := memberWith(next, m.Store)
		switch {
		case !stays && !a.any(func(w wish) bool { return w.drops(m, next) }):
			wrong("drops a member that nobody asked to remove")
		case !stays:
			sim.checks.stats.countDropped(m, next)
		case now.Node != m.Node || m.Voter && !now.Voter:
			wrong("renumbers or demotes a member")
		case m.Voter:
			staying++
		}
	}
	if staying <= before.Voters()/2 && staying <= next.Voters()/2 {
		wrong("keeps a majority of neither the old voters nor the new")
	}
	for _, m := range next.Members {
		if what := a.unasked(sim, before, next, m); what != "" {
			wrong(what)
		}
	}
	sim.checks.stats.countResized(before.Voters(), next.Voters())
}

// namesFounders allows for a store that has been lost since the first list was proposed.
func (a *alwaysAsked) namesFounders(sim *Simulation, first consensus.MemberList) bool {
	return len(first.Members) == len(sim.founders) && !slices.ContainsFunc(first.Members, func(m consensus.Member) bool {
		return !m.Voter || !sim.checks.members.isCurrent(m.Node, m.Store)
	})
}

// drops reports whether w is a reason for m to be missing from next.
func (w wish) drops(m consensus.Member, next consensus.MemberList) bool {
	if j := w.Join; j != nil {
		return isListed(next, j.Store) && (j.Replaces == m.Node || !m.Voter && j.Addresses.Peer == m.Peer)
	}
	return w.removes(m)
}

// unasked says what is wrong with m as a member of next, or nothing.
func (a *alwaysAsked) unasked(sim *Simulation, before, next consensus.MemberList, m consensus.Member) string {
	stats := &sim.checks.stats
	was, known := memberWith(before, m.Store)
	switch {
	case !known && m.Voter:
		return "gives a vote to a store that has not been a learner"
	case !known && !a.any(func(w wish) bool { return w.Join != nil && w.Join.Store == m.Store }):
		return "adds a store that nobody asked for"
	case !known:
		stats.Joined++
		if sim.checks.members.used(m.Node) {
			stats.NumbersReused++
		}
	case m.Addresses != was.Addresses:
		stats.Moved++
		if !a.any(func(w wish) bool {
			return w.Set != nil && w.Set.Node == m.Node && w.Set.Addresses == m.Addresses && slices.Contains(w.Among, m.Store)
		}) {
			return "gives a member an address that nobody asked for"
		}
	case m.Voter && !was.Voter:
		stats.Promoted++
		if h := sim.hostOf(m.Store); h != nil && h.misnamed == m.Peer {
			return "promotes a learner that does not answer at its listed address"
		}
		if next.Voters()%2 == 0 && !was.Replacing {
			return "promotes a spare, which makes the number of voters even"
		}
	}
	return ""
}
