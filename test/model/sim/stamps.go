package sim

import (
	"ticketing/lock"
	"ticketing/test/model/history"
)

// drawStamps also decides whether the run begins on rules 5.
func drawStamps(r rng, p *Params) {
	if !p.hasJobs() || p.StayOnOldRules {
		return
	}
	p.Jobs.Stamped = oneOf(r, []float64{0.2, 0.6, 1})
	if p.UpgradeDelay == 0 && r.chance(0.4) {
		p.beginOn(lock.JobsVersion, r)
	}
}

// arrival is the stamp that a task repeats in its next acquires, as a job does that gives its devices back and asks again.
type arrival struct {
	stamp    uint64
	asksLeft int
}

// asksTime begins a turn in which a new job learns its stamp, or reports false.
func (t *task) asksTime() bool {
	c, sim := t.c, t.c.sim
	r := sim.jobRand
	switch {
	case t.arrival.asksLeft > 0 || !r.chance(sim.params.Jobs.Stamped):
		return false
	case !c.session.stamps:
		c.perhapsLookForUpgrade()
		return false
	}
	o := &op{Op: history.Op{Kind: history.AskTime, Owner: firstInspectNumber + uint64(sim.requests)}, unanswered: t.again}
	o.answered = func(o *op) {
		t.arrival = arrival{o.Stamp, r.between(1, 6)}
		t.plan(c.think(), t.acquire)
	}
	if !c.submit(t, o) {
		return false
	}
	sim.checks.inspected.sent(o)
	return true
}

// nextStamp returns the stamp for an acquire, or 0. A few are not what the server has told.
func (t *task) nextStamp() uint64 {
	a := &t.arrival
	if a.asksLeft == 0 || !t.c.session.stamps {
		return 0
	}
	a.asksLeft--
	switch t.c.sim.jobRand.IntN(20) {
	case 0, 1: // before the job's other requests
		return a.stamp - 1
	case 2: // from a lost log
		return a.stamp + uint64(3600*second)
	case 3:
		return 1
	}
	return a.stamp
}
