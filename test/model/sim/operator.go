package sim

import (
	"slices"

	"ticketing/consensus"
	"ticketing/lock"
)

// operator changes the members. Its commands may be wrong, ill-timed or concurrent: the cluster
// has to refuse what would hurt it. But it destroys or moves a machine only if a majority is
// left, since no cluster could survive that otherwise.
type operator struct {
	procedures  int // under way
	commands    []*command
	lastRefusal error
	movedAt     Time // when a member was last stopped to get another address
}

// proceduresMax is how many procedures may be under way at once.
const proceduresMax = 2

// procedure is a series of steps. It has its own random numbers, so that it makes the same
// choices when the shrinker has left out others.
type procedure struct {
	sim   *Simulation
	r     rng
	steps int // that are planned or under way
}

func (sim *Simulation) newProcedure(pick uint64) *procedure {
	return &procedure{sim: sim, r: newRNG(pick, streamChanges)}
}

// hold keeps the procedure under way until release is called.
func (p *procedure) hold() (release func()) {
	if p.steps++; p.steps == 1 {
		p.sim.operator.procedures++
	}
	return func() {
		if p.steps--; p.steps == 0 {
			p.sim.operator.procedures--
		}
	}
}

// after plans a step.
func (p *procedure) after(d Time, step func()) {
	release := p.hold()
	p.sim.after(d, func() {
		step()
		release()
	})
}

// operate begins the procedure that f names, with h as the member that it is about.
func (sim *Simulation) operate(h *host, f fault) {
	switch p := sim.newProcedure(f.pick); f.kind {
	case faultGrow:
		p.grow()
	case faultRemove:
		p.remove(h)
	case faultReplace:
		p.replace(h)
	case faultMove:
		p.move(h)
	case faultLead:
		p.lead(h)
	case faultTypo:
		p.typo(h)
	case faultLose:
		p.lose(h)
	case faultMend:
		p.mend()
	case faultRecover:
		p.recoverOn(h)
	}
}

// canOperate reports whether the procedure that f names can begin now.
func (sim *Simulation) canOperate(h *host, f fault) bool {
	idle := sim.operator.procedures == 0
	switch {
	case sim.mayForget(), sim.operator.procedures >= proceduresMax, len(sim.everyHost) > maxHosts-2*proceduresMax:
		return false
	case sim.params.forgets() && sim.now > sim.params.Duration/4 && f.kind != faultMend:
		return false // the members have to come to rest before they can go back
	case slices.ContainsFunc(sim.hosts, func(h *host) bool { return h.onCopy }):
		return false // a new member could not tell the copy from the store
	case h.standalone():
		return f.kind == faultGrow && idle && h.node != nil && h.node.Rules().Active >= lock.ReleaseLaterVersion
	}
	switch f.kind {
	case faultReplace, faultLose:
		return sim.canSpare(h)
	case faultMove:
		return idle && isListed(sim.list(), h.store)
	case faultMend:
		return idle
	case faultRecover:
		return sim.canRecover(h)
	}
	return true
}

// settled reports whether the latest list is done, and no other can come of what has been
// asked so far.
func (sim *Simulation) settled() bool {
	checking := func(h *host) bool { return h.node != nil && h.node.ChangeState().Phase == consensus.ChangeChecking }
	lists := &sim.checks.lists
	return sim.operator.procedures == 0 && !lists.undecided() && lists.spread(sim, lists.latest()) && !slices.ContainsFunc(sim.hosts, checking)
}

// canSpare reports whether the cluster could go on without h, a member, for good.
func (sim *Simulation) canSpare(h *host) bool {
	l := sim.list()
	if l.Slot == 0 { // the first list can't be written while a store is being replaced in the old way
		return sim.checks.rules.membersMayChange() && sim.canLoseStore(h)
	}
	left := slices.DeleteFunc(sim.soundVoters(l), func(other *host) bool { return other == h })
	return isListed(l, h.store) && len(left) > l.Voters()/2 && sim.settled()
}

// keepMending puts right what the faults and typos have left, and what an interrupted command
// may still bring about.
func (sim *Simulation) keepMending() {
	if sim.operator.procedures == 0 {
		sim.newProcedure(sim.changeRand.Uint64()).mend()
	}
	sim.after(operatorAgain, sim.keepMending)
}
