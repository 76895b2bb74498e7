package sim

import (
	"cmp"

	"ticketing/lock"
	"ticketing/node/edge"
)

// JobParams say how clients use rules 5 and 6. The zero value is a run without pools and holder IDs.
type JobParams struct {
	// These are probabilities for each turn of a client that can send job requests.
	ByID    float64 // it works for a job, with that job's holder ID
	Pool    float64 // otherwise, it acquires from a pool
	Stamped float64 // before either, it asks for the log time, unless it still has a stamp

	Jobs      int  // how many holder IDs there are
	SpareKeys int  // how many keys only large pools have
	TwoTeams  bool // the clients have two secrets' names, so each ID stands for two holders
}

// drawJobs also decides whether the run begins on rules 4, and whether it stays there.
func drawJobs(r rng, p *Params) {
	if p.Settings[0].Version < lock.JobsVersion {
		return
	}
	switch {
	case p.changesMembers() && r.chance(0.25):
		p.beginOn(lock.ReleaseLaterVersion, r)
		p.StayOnOldRules = true
	case r.chance(0.25):
		p.beginOn(lock.ReleaseLaterVersion, r)
	}
	p.Jobs = JobParams{
		ByID:     oneOf(r, []float64{0, 0.2, 0.5, 0.5, 0.9}),
		Pool:     oneOf(r, []float64{0.1, 0.5, 0.9}),
		Jobs:     r.between(1, 6),
		TwoTeams: r.chance(0.3),
	}
	p.Client.Keys = max(p.Client.Keys, 3)
	if r.chance(0.15) {
		p.Jobs.SpareKeys = r.between(lock.SetMax, lock.PoolMax-p.Client.Keys)
		// A small window would hold only one such command, and the ordinary clients alone would queue for longer than the checks allow.
		p.Overload.WindowBytes *= 1 + p.Jobs.SpareKeys/lock.SetMax
	}
	// Enough clients must be able to send job requests.
	p.Sharing.Extended = max(p.Sharing.Extended, 0.7)
	p.Client.Wire3 = min(p.Client.Wire3, 0.3)
	// A connection may be told "busy", but must not be dropped for naming too many keys.
	for i := range p.MaxInflight {
		p.MaxInflight[i] = max(p.MaxInflight[i], p.Client.Tasks*p.inflightPerTask()/edge.DropFactor+1)
	}
}

func (p *Params) beginOn(rules uint32, r rng) {
	p.OldRules = rules
	p.UpgradeDelay = r.span(100*millisecond, 3*second)
	p.NewProgramAt = r.span(0, p.Duration/4)
	p.Fault.Stop = cmp.Or(min(p.Fault.Stop, 5*second), 5*second)
}

func (p *Params) hasJobs() bool { return p.Jobs != JobParams{} }

// poolMax is the most keys that a job request of this run names.
func (p *Params) poolMax() int {
	if !p.hasJobs() {
		return 0
	}
	return p.Client.Keys + p.Jobs.SpareKeys
}
