package sim

import "ticketing/lock"

// ChangeParams say how an operator changes the members. The zero value is a cluster that
// never changes.
type ChangeParams struct {
	// Mean times between procedures of a kind; 0 is never.
	Grow, Remove, Replace, Move, Lead, Typo, Lose, Mend, Recover Time

	// ClusterOfOne: a run with one member begins as a cluster, and not as a standalone server.
	ClusterOfOne bool
	Interrupt    float64 // of commands
	SwitchOff    float64 // of removed members, the moment that the command is done
	Ambush       float64 // of lists, whose proposal or choice sets off a fault
}

// drawChanges lets an operator change the members in this run.
func drawChanges(r rng, p *Params) {
	every := func(lo, hi Time) Time {
		if t := r.span(lo, hi); r.chance(0.7) {
			return t
		}
		return 0
	}
	p.Members = []int{1, 1, 3, 3, 5}[r.IntN(5)]
	p.Changes = ChangeParams{
		Grow:         r.span(2*second, 8*second),
		Remove:       every(3*second, 15*second),
		Replace:      every(3*second, 15*second),
		Move:         every(3*second, 20*second),
		Lead:         every(3*second, 20*second),
		Typo:         every(5*second, 30*second),
		Lose:         every(10*second, 40*second),
		Mend:         r.span(2*second, 10*second),
		ClusterOfOne: p.Members == 1 && r.chance(0.5),
		Interrupt:    some(r, func() float64 { return r.Float64() * 0.6 }),
		SwitchOff:    r.Float64(),
		Ambush:       some(r, r.Float64),
	}
	if r.chance(0.15) { // such runs do without the history check
		p.Changes.Recover = r.span(10*second, 30*second)
	}
	if r.chance(0.9) { // what is new here happens between the members, so most runs save on the rest
		p.Duration, p.Requests, p.RealStore = min(p.Duration, 40*second), p.Requests/10, false
		p.Client.Think *= 5
	}
	p.useNewestRules()
	if p.Changes.ClusterOfOne { // no earlier program can make one
		p.UpgradeDelay = 0
	}
}

// useNewestRules is needed because there are no lists under earlier rules.
func (p *Params) useNewestRules() {
	for i := range p.Settings {
		p.Settings[i].Version = lock.Version
	}
}

func (p *Params) changesMembers() bool { return p.Changes != ChangeParams{} }

// beginsStandalone reports whether the run begins with a standalone server.
func (p *Params) beginsStandalone() bool { return p.Members == 1 && !p.Changes.ClusterOfOne }

// hostChoices is how many values fault.host can have.
func (p *Params) hostChoices() int {
	if p.changesMembers() {
		return 840 // is divisible by 1 to 8, so that all hosts are hit alike
	}
	return p.Members
}
