package consensus_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/kit/need"
	"ticketing/test/model/logsim"
)

// TestWalkWithChanges runs simulations in which the members change among all other events. Then
// all machines stop but for the majorities that the rules ask for, and these must recover by the
// cores' own timers. At last all start again, and must catch up or retire.
func TestWalkWithChanges(t *testing.T) {
	need.Slow(t)
	first := need.Seed(t)
	runs := runCount(t, 30, 100)
	var seen changesSeen
	for n := first; n < first+uint64(runs) && !t.Failed(); n++ {
		runChangeWalk(t, n, &seen)
	}
	t.Logf("%d runs: %+v", runs, seen)
	if !t.Failed() && runs >= 100 && (seen.lists < 2*runs || seen.reused == 0 || seen.retired < runs/4 || seen.snapshots < runs/4 || seen.unfinished < runs/20) {
		t.Error("the walk sees too little")
	}
}

type changesSeen struct{ lists, reused, retired, snapshots, unfinished int }

const (
	maxMachines = 12
	// changeTimeout is long enough that the random events of a walk seldom let it run out.
	changeTimeout = 100 * second
)

// changeWalk is a walk in which the members change.
type changeWalk struct {
	*logsim.Simulation
	rng      *rand.Rand
	founders MemberList
}

func runChangeWalk(t *testing.T, n uint64, seen *changesSeen) {
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("%v\nagain with TEST_SEED=%d", r, n)
		}
	}()
	w := newChangeWalk(rand.New(rand.NewPCG(n, 4)))
	for range 10 + w.rng.IntN(40) {
		w.episode()
	}
	if len(w.listsThatMayCount()) > 1 {
		seen.unfinished++
	}
	w.keepOnlyMajorities()
	w.recover("with only the majorities left")
	for _, m := range w.Members {
		if m.Core == nil && m.Created() {
			m.Start()
		}
	}
	w.recover("with all machines up")
	w.Checker.CheckLogTime()
	seen.lists += len(w.Checker.Lists)
	seen.snapshots += fetched(w.Simulation)
	for _, m := range w.Members {
		if m.Core != nil && m.Core.Retired() != NotRetired {
			seen.retired++
		}
		if m.Core != nil && m.Node != m.ID && m.Core.Probe().Votes() {
			seen.reused++
		}
	}
}

func newChangeWalk(rng *rand.Rand) *changeWalk {
	cfg := walkConfig(rng)
	cfg.ElectionTimeout, cfg.Heartbeat = changeTimeout, changeTimeout/4
	w := &changeWalk{rng: rng}
	if rates := walkClocks(rng); rng.IntN(4) == 0 {
		w.Simulation = logsim.NewSoleVoter(cfg, rates[0])
	} else {
		w.Simulation = logsim.NewCluster(cfg, rates)
	}
	w.Quiesce()
	w.founders = w.Members[0].Core.List()
	return w
}

// episode is a few random events. Single events alone would hardly ever finish a change, so most
// episodes also let one side of a partition run undisturbed, for some rounds or until it is quiet.
func (w *changeWalk) episode() {
	w.Apart = 0
	if w.rng.IntN(2) == 0 {
		w.Apart = logsim.Set(w.rng.Uint32() & w.rng.Uint32())
	}
	w.joinListed()
	for _, m := range w.Members {
		if m.Core == nil && m.Created() && w.rng.IntN(2) == 0 {
			m.Start()
		}
		if m.Core != nil && w.rng.IntN(3) == 0 {
			m.Core.Probe().EndProbation()
			m.Redial()
		}
	}
	w.rounds(w.rng.IntN(8))
	leaders := w.running(func(m *logsim.Member) bool { return m.Core.Probe().Leads() })
	if voters := w.running(func(m *logsim.Member) bool { return m.Core.Probe().Votes() }); len(voters) > 0 && (len(leaders) == 0 || w.rng.IntN(5) == 0) {
		voters[w.rng.IntN(len(voters))].Elect()
	}
	for _, m := range leaders {
		m.Propose()
		m.Heartbeat()
		if w.rng.IntN(3) > 0 {
			w.change(m)
		}
	}
	w.rounds([]int{0, 2, 3, 4, 5, 6, 7, 8, 30, 30}[w.rng.IntN(10)])
	for range w.rng.IntN(3) * w.rng.IntN(30) {
		w.step()
	}
}

func (w *changeWalk) running(and func(*logsim.Member) bool) []*logsim.Member {
	return slices.DeleteFunc(slices.Clone(w.Members), func(m *logsim.Member) bool { return m.Core == nil || !and(m) })
}

// rounds lets disks and the network do all that waits for them, n times or until nothing does.
// Most of what would cross the partition is lost, and the rest waits.
func (w *changeWalk) rounds(n int) {
	for moved := true; moved && n > 0; n-- {
		w.Now += 10
		moved = false
		for _, m := range w.Members {
			if m.Core != nil {
				moved = slices.Contains([]bool{m.SyncAll(), m.ReadAll(), m.ChunkAll(), moved}, true)
			}
		}
		net := w.Net
		w.Net = nil
		for _, p := range net {
			if w.Apart.Has(p.From) == w.Apart.Has(p.To) {
				w.Deliver(p)
				moved = true
			} else if w.rng.IntN(3) == 0 {
				w.Net = append(w.Net, p)
			}
		}
	}
}

// step is one event of the kinds that the other walks have.
func (w *changeWalk) step() {
	w.Now += float64(w.rng.IntN(100_000))
	m := w.Members[w.rng.IntN(len(w.Members))]
	switch {
	case len(w.Net) > 0 && w.rng.IntN(4) > 0:
		message(w.Simulation, w.rng)
	case m.Core == nil:
	case w.rng.IntN(10) == 0 && !m.Core.Probe().Leads():
		m.Core.Probe().TimeOut()
		m.Settle()
	default:
		happenings[w.rng.IntN(happeningsWithoutStores)].do(m, w.rng)
	}
}

// change asks a leader for a random list, which may well be one that it must refuse.
func (w *changeWalk) change(leader *logsim.Member) {
	if leader.Core.ChangeState().Phase != ChangeNone && w.rng.IntN(4) > 0 {
		return
	}
	for range 5 {
		wanted := slices.Clone(leader.Core.List().Members)
		for range 1 + w.rng.IntN(3) {
			wanted = w.edit(wanted)
		}
		if leader.Change(wanted) == nil {
			return
		}
	}
}

// edit makes one random change to a list.
func (w *changeWalk) edit(l []Member) []Member {
	i := w.rng.IntN(len(l))
	switch kind := w.rng.IntN(10); {
	case kind < 4: // the learners that run get a vote
		for j := range l {
			m := w.MachineOf(l[j].Store)
			l[j].Voter = l[j].Voter || m.Created() && w.rng.IntN(5) > 0
		}
	case kind < 6: // a learner joins, with the lowest free number
		for n := NodeID(1); n <= MaxMembers; n++ {
			if !slices.ContainsFunc(l, func(m Member) bool { return m.Node == n }) {
				return append(l, w.newLearner(n, l)...)
			}
		}
	case kind < 7: // one takes another's number
		return slices.Replace(l, i, i+1, append(w.newLearner(l[i].Node, l), l[i])[0])
	case kind < 9 && len(l) > 1:
		return slices.Delete(l, i, i+1)
	default:
		l[i].Voter = false
	}
	return l
}

// newLearner returns a store that has never been a member, unless there are too many machines.
func (w *changeWalk) newLearner(n NodeID, l []Member) []Member {
	proposed := slices.Concat(w.Checker.Proposals, []MemberList{w.founders, {Members: l}})
	for _, m := range w.Members {
		if m.Node == n && !slices.ContainsFunc(proposed, func(l MemberList) bool { return lists(l, m) }) && !m.Created() {
			return []Member{m.Listed(false)}
		}
	}
	if len(w.Members) == maxMachines {
		return nil
	}
	return []Member{w.AddMachine(n, 1+logsim.Drift*float64(w.rng.IntN(3)-1)).Listed(false)}
}

func lists(l MemberList, m *logsim.Member) bool {
	listed, _ := l.Member(m.Node)
	return listed.Store == m.Store
}

// joinListed starts the new machines whose change is done.
func (w *changeWalk) joinListed() {
	for _, l := range w.Checker.Lists {
		for _, m := range w.Members {
			if !m.Created() && l.Slot <= w.Checker.Done && lists(l, m) {
				m.StartWith(l)
			}
		}
	}
}

// listsThatMayCount returns the last list that is done, the chosen ones after it, and those that
// a leader could still recover or is about to propose.
func (w *changeWalk) listsThatMayCount() []MemberList {
	all := append([]MemberList{w.founders}, w.Checker.Lists...)
	all = slices.DeleteFunc(all, func(l MemberList) bool { return l.Slot < w.Checker.Done })
	_, chosen := w.Checker.Effective()
	for _, l := range w.Checker.Proposals {
		if l.Slot > Slot(chosen) {
			all = append(all, l)
		}
	}
	for _, m := range w.running(func(m *logsim.Member) bool { return m.Core.ChangeState().Phase == ChangeChecking }) {
		all = append(all, MemberList{Members: m.Core.ChangeState().Wanted})
	}
	return all
}

// keepOnlyMajorities stops as many machines as it can, in random order, and starts the others.
func (w *changeWalk) keepOnlyMajorities() {
	w.Apart = 0
	w.joinListed()
	needed := w.listsThatMayCount()
	var off logsim.Set
	for _, i := range w.rng.Perm(len(w.Members)) {
		m, without := w.Members[i], off
		without.Add(m.ID)
		switch {
		case !slices.ContainsFunc(needed, func(l MemberList) bool { return !w.hasMajority(l, without) }):
			off = without
			if m.Core != nil {
				m.Crash(0)
			}
		case m.Created() && (m.Core == nil || w.rng.IntN(3) == 0):
			m.Start()
		}
	}
	w.Net = slices.DeleteFunc(w.Net, func(p logsim.Packet) bool { return off.Has(p.From) })
}

func (w *changeWalk) hasMajority(l MemberList, off logsim.Set) bool {
	up := 0
	for _, listed := range l.Members {
		if m := w.MachineOf(listed.Store); listed.Voter && m.Created() && !off.Has(m.ID) {
			up++
		}
	}
	return 2*up > l.Voters()
}

// recover lets time pass without faults, until a new entry is chosen and all is quiet.
func (w *changeWalk) recover(when string) {
	_, before := w.Checker.Effective()
	for step := range 400 {
		w.Now += changeTimeout / 4
		for _, m := range w.running(func(*logsim.Member) bool { return true }) {
			m.Settle()
			if step%4 == 0 {
				m.Redial()
			}
		}
		w.Quiesce()
		for _, leader := range w.running(func(m *logsim.Member) bool { return m.Core.Ready() }) {
			if leader.Machine.Slot <= Slot(before) {
				leader.Propose()
			} else if w.quiet(leader) {
				return
			}
		}
	}
	panic(fmt.Sprintf("no recovery %s: %s", when, w.Summary()))
}

// quiet reports whether no change is under way, the running members have the leader's state,
// and the removed ones have retired, as far as they know a member that can tell them.
func (w *changeWalk) quiet(leader *logsim.Member) bool {
	l := leader.Core.List()
	canTell := func(c Member) bool {
		m := w.MachineOf(c.Store)
		return lists(l, m) && m.Core != nil
	}
	behind := w.running(func(m *logsim.Member) bool {
		if !lists(l, m) {
			return m.Core.Retired() != Removed && slices.ContainsFunc(m.Core.Contacts(), canTell)
		}
		return m.Machine.Slot != leader.Core.State().Last || !m.Core.List().Equal(l) || m.Core.ChangeState().Phase != ChangeNone
	})
	return len(behind) == 0
}
