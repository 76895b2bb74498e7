package sim

import (
	"slices"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/test/kit/need"
)

func TestClustersThatChangeKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	Many(*firstSeed, need.Size(6, 200), 0, func(uint64) Options { return Options{Changes: true} }, func(r Result) bool {
		if r.Failed() {
			t.Errorf("%v (again: ticketsim --changes --seed %d)", r.Failure, r.Seed)
		}
		return true
	})
}

// quietChanges has an operator who makes no mistakes, and neither faults nor clients.
func quietChanges(seed uint64, members int, healAt Time) *Simulation {
	sim := quietRun(seed, members, healAt, ChangeParams{SwitchOff: 1, ClusterOfOne: members == 1 && seed%2 == 0})
	sim.trace.keep = true
	return sim
}

// followers returns the numbers of n members that do not lead.
func (sim *Simulation) followers(n int) (numbers []consensus.NodeID) {
	for _, h := range sim.members() {
		if !h.leads() && len(numbers) < n {
			numbers = append(numbers, h.id)
		}
	}
	return numbers
}

// Random runs accept any refusal, so this one shows that the manual's procedures are carried out.
func TestEveryProcedureIsCarriedOut(t *testing.T) {
	joinTwo := func(p *procedure) {
		p.join(p.newJoiner(), 0)
		p.join(p.newJoiner(), 0)
	}
	steps := []struct {
		name   string
		do     func(*procedure)
		voters int
	}{
		{"one to three", joinTwo, 3},
		{"three to five", joinTwo, 5},
		{"five to three", func(p *procedure) { p.removeNumbers(p.known(), append(p.sim.followers(1), p.sim.leader().id)) }, 3},
		{"move", func(p *procedure) { p.move(p.sim.hostOfNumber(p.sim.followers(1)[0])) }, 3},
		{"replace", func(p *procedure) {
			h := p.sim.leader()
			h.switchOff("lost")
			p.after(3*second, func() { p.join(p.newJoiner(), h.id) })
		}, 3},
		{"three to one", func(p *procedure) { p.removeNumbers(p.known(), p.sim.followers(2)) }, 1},
	}
	const pause = 8 * second
	for seed := range uint64(2) {
		sim := quietChanges(seed, 1, Time(len(steps)+1)*pause)
		if h := sim.hosts[0]; h.standalone() {
			sim.at(second, func() { sim.newProcedure(seed).convert(h, func() {}) })
		}
		for i, step := range steps {
			sim.at(Time(i+1)*pause, func() { step.do(sim.newProcedure(seed)) })
			sim.at(Time(i+2)*pause-1, func() {
				if l := sim.list(); len(sim.soundVoters(l)) != step.voters || len(l.Members) != step.voters {
					t.Errorf("seed %d, %s: the list is %v, and the last refusal was: %v", seed, step.name, memberList(l), sim.operator.lastRefusal)
				}
			})
		}
		if f := sim.run(); f != nil {
			t.Errorf("seed %d: %v", seed, f)
		}
		if s := &sim.checks.stats; s.Moved != 1 || s.MembersReplaced != 1 {
			t.Errorf("seed %d: %d members moved, and %d were replaced", seed, s.Moved, s.MembersReplaced)
		}
		for _, want := range []string{"op  ask     join s", "op  done    remove ", "--  list    slot=", " leader-start with {1=s1@m1"} {
			if !slices.ContainsFunc(sim.trace.lines, func(l Line) bool { return strings.Contains(l.String(), want) }) {
				t.Errorf("seed %d: the trace has no line with %q", seed, want)
			}
		}
	}
}

func (sim *Simulation) hostOfNumber(id consensus.NodeID) *host {
	m, _ := sim.list().Member(id)
	return sim.hostOf(m.Store)
}

func TestShrinkingKeepsTheProcedureThatMatters(t *testing.T) {
	opt := Options{Changes: true, Members: 3, Reduction: Reduction{Clients: []int{}}, watch: func(sim *Simulation) {
		if sim.checks.stats.Joined > 0 {
			checkChanges.failf("a member has joined")
		}
	}}
	opt.params = func(p *Params) {
		p.Network, p.UpgradeDelay = NetworkParams{Delay: millisecond}, 0
		p.Fault, p.Changes = FaultParams{Drift: second / 4}, ChangeParams{Grow: 2 * second}
	}
	before := Run(*firstSeed, opt)
	if !before.Failed() {
		t.Fatal("no member has joined")
	}
	opt.Reduction, opt.Explain = Shrink(before, opt, 40), true
	after := Run(*firstSeed, opt)
	if !after.Failed() || len(after.Faults) >= len(before.Faults) {
		t.Fatalf("%d faults became %d, with the failure %v", len(before.Faults), len(after.Faults), after.Failure)
	}
	if !slices.ContainsFunc(after.LeadUp(), func(l Line) bool { return l.Event == "list" }) {
		t.Errorf("the last events do not show the change: %v", after.LeadUp())
	}
}
