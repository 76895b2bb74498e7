package sim

import (
	"ticketing/consensus"
	"ticketing/lock"
)

// alwaysLists follows the member lists in the chosen log, with a second statement of the rule
// for which of them take effect. Each process must have the list of the slot that it has
// applied. A list is proposed only when the one before is done, and only if it leaves a
// majority that can go on. A store retires only when its removal is done, and for good.
type alwaysLists struct {
	chosen  []consensus.MemberList // that take effect, in log order
	through consensus.Slot         // the log is chosen up to here
	term    consensus.Ballot       // of the last LeaderStart that takes effect, up to there

	proposals []stampKey
	// proposedStores have been on some list, chosen or not.
	proposedStores map[consensus.StoreID]bool
}

// inFlightMax is how far a voter may lag when a change begins. As many entries again may
// follow before the list.
const inFlightMax = 16

// latest is zero before the first list.
func (a *alwaysLists) latest() consensus.MemberList { return a.before(a.through + 1) }

// before returns the list that is in force for a slot. The log must be chosen up to there.
func (a *alwaysLists) before(slot consensus.Slot) consensus.MemberList {
	for i := len(a.chosen) - 1; i >= 0; i-- {
		if a.chosen[i].Slot < slot {
			return a.chosen[i]
		}
	}
	return consensus.MemberList{}
}

// brought returns the list that e would put in force in its slot, if any. The log must be
// chosen up to the slot before.
func (a *alwaysLists) brought(e *consensus.Entry) (consensus.MemberList, bool) {
	if e.Slot <= a.through {
		l := a.before(e.Slot + 1)
		return l, l.Slot == e.Slot
	}
	l, ok := e.List()
	return l, ok && a.term.Less(e.Origin)
}

// extend takes the chosen value of the next slot.
func (a *alwaysLists) extend(sim *Simulation, e *consensus.Entry) {
	l, takesEffect := a.brought(e)
	a.through = e.Slot
	if plain(e).Kind == consensus.KindLeaderStart && a.term.Less(e.Origin) {
		a.term = e.Origin
	}
	switch {
	case takesEffect:
		sim.trace.line(sim.now, "--", "list", "slot=%d b=%v %v", e.Slot, ballot(e.Origin), memberList(l))
		sim.checks.asked.follows(sim, a.latest(), l)
		sim.checks.members.relisted(l)
		a.chosen = append(a.chosen, l)
		if max(sim.checks.rules.newest, sim.params.OldRules) == lock.ReleaseLaterVersion {
			sim.checks.stats.ListsUnderRules4++
		}
		sim.listChosen()
	case e.Kind == consensus.KindLeaderStartWithList:
		sim.trace.line(sim.now, "--", "list", "slot=%d b=%v is stale: %v", e.Slot, ballot(e.Origin), memberList(l))
		sim.checks.stats.StaleLists++
	}
}

// undecided reports whether a list that is not chosen may yet take effect.
func (a *alwaysLists) undecided() bool {
	for _, p := range a.proposals {
		if p.slot > a.through && a.term.Less(p.origin) {
			return true
		}
	}
	return false
}

// spread reports whether a majority of the voters of l would restart with l applied. No list
// at all counts as spread.
func (a *alwaysLists) spread(sim *Simulation, l consensus.MemberList) bool {
	return l.Slot == 0 || majority(l, func(m consensus.Member) bool {
		d := sim.imageOf(m.Store)
		if d == nil {
			return false
		}
		r, _ := d.record()
		return max(d.commit, d.first()-1, r.List.Slot) >= l.Slot
	})
}

// latestSpread returns the latest list that is done. Each is done before the next is proposed.
func (a *alwaysLists) latestSpread(sim *Simulation) consensus.MemberList {
	l := a.latest()
	if !a.spread(sim, l) {
		return a.before(l.Slot)
	}
	return l
}

// majority reports whether something is true of a majority of the voters of l.
func majority(l consensus.MemberList, is func(consensus.Member) bool) bool {
	return countVoters(l, is) > l.Voters()/2
}

func countVoters(l consensus.MemberList, is func(consensus.Member) bool) (n int) {
	for _, m := range l.Members {
		if m.Voter && is(m) {
			n++
		}
	}
	return n
}

// wrote is called when h hands e to its disk.
func (a *alwaysLists) wrote(h *host, e *consensus.Entry) {
	if e.Kind != consensus.KindLeaderStartWithList || e.Origin != h.term {
		return
	}
	a.proposals = append(a.proposals, stampKey{e.Origin, e.Slot})
	sim, before := h.sim, h.node.List()
	wanted, _ := e.List()
	for _, m := range wanted.Members {
		a.proposedStores[m.Store] = true
	}
	if !sim.checks.rules.allowLists {
		checkRules.failf("%v proposed a list in slot %d before rules 4 were active", h, e.Slot)
	}
	if before.Slot != 0 && before.Slot != e.Slot {
		a.mayBegin(h, before, wanted)
	}
	sim.listProposed(h, before, wanted)
}

// mayBegin checks the conditions under which a leader may propose a change.
func (a *alwaysLists) mayBegin(h *host, before, wanted consensus.MemberList) {
	sim := h.sim
	if !a.spread(sim, before) {
		checkLists.failf("%v proposed a list in slot %d before a majority had applied that of slot %d", h, wanted.Slot, before.Slot)
	}
	if wanted.Voters() == 1 { // it needs no connection, whatever its address
		return
	}
	if !majority(wanted, sim.sound) {
		checkQuorum.failf("%v proposed %v in slot %d, but no majority of these voters runs at the listed addresses", h, memberList(wanted), wanted.Slot)
	}
	if !majority(wanted, func(m consensus.Member) bool {
		d := sim.imageOf(m.Store)
		return m.Store == h.store || d != nil && d.last()+2*inFlightMax >= wanted.Slot-1
	}) {
		checkQuorum.failf("%v proposed %v in slot %d, but no majority of these voters has caught up", h, memberList(wanted), wanted.Slot)
	}
}

// flushed checks the list of h after a round in which it, or the one that h should have, changed.
func (a *alwaysLists) flushed(h *host, applied consensus.Slot, changed bool) {
	want := a.before(applied + 1)
	if !changed && want.Slot == h.listSlot {
		return
	}
	h.listSlot = want.Slot
	own, _ := want.Member(h.id) // a join that is run again may give its store another number
	switch got := h.node.List(); {
	case got.Equal(want), got.Slot == 0 && want.Slot == 0:
	case own.Store != h.store && got.Slot > want.Slot && got.Equal(a.before(got.Slot+1)): // it has heard of a later one
	default:
		checkLists.failf("%v has applied slot %d and has the list of slot %d, %v, but in force there is that of slot %d, %v",
			h, applied, got.Slot, memberList(got), want.Slot, memberList(want))
	}
}

// started checks that a store which has retired stays so.
func (a *alwaysLists) started(h *host) {
	if !h.onCopy && h.retiredIn != 0 && h.node.Retired() == consensus.NotRetired {
		checkLists.failf("%v had retired, but takes part again after a restart", h)
	}
}

// retires is called when the process of h finds that it has to exit.
func (a *alwaysLists) retires(h *host) {
	done := a.latestSpread(h.sim)
	if isListed(done, h.store) || isListed(a.latest(), h.store) || done.Slot <= h.first.Slot || !h.sim.checks.members.listed(h.id, h.store) {
		checkLists.failf("%v retires, but no change that removes it is done: the latest that is done is %v", h, memberList(done))
	}
}

// plain returns e as the state machine sees it, without a list.
func plain(e *consensus.Entry) *consensus.Entry {
	if e.Kind != consensus.KindLeaderStartWithList {
		return e
	}
	p := *e
	p.Kind, p.Payload = e.Plain()
	return &p
}
