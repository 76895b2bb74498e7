package logsim

import (
	"fmt"
	"slices"

	"ticketing/consensus"
)

// The checks of the rules in docs/internals/MEMBERSHIP.md. They go by the disks and by the
// chosen log, and use none of the core's arithmetic.

// caughtUpWithin is how many entries a member may lack under rule 4.
const caughtUpWithin = 16

// machineState is what the Checker knows of one machine's store.
type machineState struct {
	store   consensus.StoreID
	last    consensus.Slot // of the log on its disk
	applied consensus.Slot // of the list that its disk has in force
}

// saved is a durable write of a snapshot, or of a record with an applied list.
type saved struct {
	member         consensus.NodeID
	snapshot, list consensus.Slot
}

// changeBegun is a leader that puts a list into the log for the first time.
type changeBegun struct {
	member  consensus.NodeID
	list    consensus.PackedList
	request request
}

// changeDone is a member that takes the list of a slot to be done.
type changeDone struct {
	member consensus.NodeID
	slot   consensus.Slot
}

// removed is a store that retires because it takes itself to be removed.
type removed struct{ member consensus.NodeID }

// inForce returns the list in force after a slot, which is zero if the log has none.
func (g *Checker) inForce(after consensus.Slot) consensus.MemberList {
	for _, l := range slices.Backward(g.Lists) {
		if l.Slot <= after {
			return l
		}
	}
	return consensus.MemberList{}
}

// noteList keeps the list of an entry that has just been chosen, if it takes effect.
func (g *Checker) noteList(e *consensus.Entry) {
	if l, ok := e.List(); ok {
		if effective, _ := g.Effective(); slices.Contains(effective, e) {
			g.Lists = append(g.Lists, l)
		}
	}
}

// majorityOf reports whether most of l's voters are on machines that are good.
func (g *Checker) majorityOf(l consensus.MemberList, good func(consensus.NodeID, machineState) bool) bool {
	n := 0
	for i, machine := range g.machines {
		votes := func(m consensus.Member) bool { return m.Voter && m.Store == machine.store }
		if slices.ContainsFunc(l.Members, votes) && good(consensus.NodeID(i+1), machine) {
			n++
		}
	}
	return 2*n > l.Voters()
}

// checkQuorum requires that an entry, which is delivered for the first time, is on the disks of
// a majority of the list in force under one ballot, and of its own list too (rules 2 and 5).
func (g *Checker) checkQuorum(e *consensus.Entry) {
	lists := []consensus.MemberList{g.inForce(e.Slot - 1), g.inForce(e.Slot)}
	lists = slices.DeleteFunc(lists, func(l consensus.MemberList) bool { return l.Slot == 0 })
	for _, a := range g.Slot(e.Slot).accepted {
		has := func(id consensus.NodeID, _ machineState) bool { return a.by.Has(id) }
		if idOf(&a.value) == idOf(e) && !slices.ContainsFunc(lists, func(l consensus.MemberList) bool { return !g.majorityOf(l, has) }) {
			return
		}
	}
	if len(lists) > 0 {
		panic(fmt.Sprintf("slot %d is delivered without a majority of each of its lists", e.Slot))
	}
}

// checkInForce requires that a member goes by the last effective list that it has applied (rule 1).
func (g *Checker) checkInForce(e reached) {
	if want := g.inForce(e.slot).Slot; e.list != want {
		panic(fmt.Sprintf("member %d has the list of slot %d in force after slot %d, and not that of slot %d", e.member, e.list, e.slot, want))
	}
}

func (e saved) check(g *Checker) {
	m := &g.machines[e.member-1]
	m.last, m.applied = max(m.last, e.snapshot), max(m.applied, e.list)
}

// check requires that the last change is done (rule 10), and that a majority of the wanted voters
// has shown that it is up and has the log (rule 4). The first list changes nothing.
func (e changeBegun) check(g *Checker) {
	l := e.list.Unpack()
	g.Proposals = append(g.Proposals, l)
	old := g.inForce(l.Slot - 1)
	if old.Slot == 0 {
		return
	}
	changeDone{e.member, old.Slot}.check(g)
	ready := func(id consensus.NodeID, m machineState) bool {
		return id == e.member || e.request.answered.Has(id) && m.last+caughtUpWithin >= e.request.last
	}
	if !g.majorityOf(l, ready) {
		panic(fmt.Sprintf("member %d proposes a list in slot %d, of which no majority has answered and caught up", e.member, l.Slot))
	}
}

// check requires that a majority of the list would still have it in force after a crash (rules 9 and 10).
func (e changeDone) check(g *Checker) {
	l := g.inForce(e.slot)
	if l.Slot != e.slot || !g.majorityOf(l, func(_ consensus.NodeID, m machineState) bool { return m.applied >= l.Slot }) {
		panic(fmt.Sprintf("member %d takes the change in slot %d to be done, which no majority has applied durably", e.member, e.slot))
	}
	g.Done = max(g.Done, e.slot)
}

// check requires that the store was listed, and that a later list without it is done (rule 10).
func (e removed) check(g *Checker) {
	listed := false
	for _, l := range g.Lists {
		if slices.ContainsFunc(l.Members, func(m consensus.Member) bool { return m.Store == g.machines[e.member-1].store }) {
			listed = true
		} else if listed && l.Slot <= g.Done {
			return
		}
	}
	panic(fmt.Sprintf("member %d retires before its removal is done", e.member))
}

// reportSaved reports what a write makes durable besides entries.
func (m *Member) reportSaved(w *consensus.Write) {
	e := saved{member: m.ID}
	if w.Snapshot != nil && m.Store != (consensus.StoreID{}) {
		e.snapshot, e.list = w.Snapshot.Slot, w.Snapshot.List.Unpack().Slot
	}
	if w.Membership != nil {
		r, err := consensus.DecodeMembership(w.Membership)
		if err != nil {
			panic(err)
		}
		e.list = max(e.list, r.List.Slot)
	}
	if e != (saved{member: m.ID}) {
		m.Sim.report(e)
	}
}

// reportProgress reports what a round has brought of the end of a change.
func (m *Member) reportProgress() {
	if done := m.Core.Probe().Done(); done > m.done {
		m.done = done
		m.Sim.report(changeDone{m.ID, done})
	}
	if m.Out.Members && m.Core.Retired() == consensus.Removed {
		m.Sim.report(removed{m.ID})
	}
}
