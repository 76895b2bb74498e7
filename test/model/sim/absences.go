package sim

import (
	"ticketing/lock"
	"ticketing/test/model/history"
)

// AbsenceParams say what becomes of a call whose connection has ended. Normally it is repeated at once.
type AbsenceParams struct {
	Killed float64 // of such calls, which are neither repeated nor withdrawn
	Late   float64 // of the others, which return only around the end of awayTime, while the faults last
}

// drawAbsences also decides whether the run begins on rules 6.
func drawAbsences(r rng, p *Params) {
	p.Absences = AbsenceParams{Killed: 0.1 + 0.4*r.Float64(), Late: 0.5 * r.Float64()}
	if p.UpgradeDelay == 0 && p.Settings[0].Version >= lock.AwayVersion && r.chance(0.4) {
		p.beginOn(lock.StampsVersion, r)
	}
}

// lost goes on after the connection of o, the latest request of c, has ended.
func (c *call) lost(o *op) {
	sim := c.task.c.sim
	switch r, p := sim.absenceRand, &sim.params.Absences; {
	case o.Kind == history.Acquire && r.chance(p.Killed):
		sim.checks.stats.KilledCalls++
		c.ended = true
		c.task.again()
	case sim.faulty && r.chance(p.Late):
		c.task.plan(r.span(awayTime/2, awayTime+second/2), c.send)
	default:
		c.retry()
	}
}
