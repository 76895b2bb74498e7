package sim

import (
	"ticketing/lock"
	"ticketing/test/model/history"
)

// AbsenceParams say how often connections end, and what becomes of their calls. Normally those are repeated at once.
type AbsenceParams struct {
	CutEvery Time    // the mean time between two restarts of a proxy, also after the faults
	Killed   float64 // of the calls whose connection ends, which are neither repeated nor withdrawn
	Late     float64 // of the others, which return only around the end of awayTime or later, while the faults last
}

// drawAbsences also decides whether the run begins on rules 6.
func drawAbsences(r rng, p *Params) {
	p.Absences = AbsenceParams{CutEvery: r.span(second/2, 4*second), Killed: 0.1 + 0.4*r.Float64(), Late: 0.5 * r.Float64()}
	p.Sharing.Extended, p.Client.Wire3 = max(p.Sharing.Extended, 0.7), min(p.Client.Wire3, 0.3)
	switch {
	case p.UpgradeDelay != 0 || p.Settings[0].Version < lock.AwayVersion:
	case r.chance(0.3):
		p.beginOn(lock.StampsVersion, r)
	case r.chance(0.6):
		focusOnAbsences(p)
	}
}

// focusOnAbsences has few changes of leader, since a grace period sends few waiters away. Its queues move slowly, so
// that the time away can end before the turn comes.
func focusOnAbsences(p *Params) {
	p.Fault = FaultParams{Crash: 40 * second, Stop: 40 * second, AtLeader: 1, DownFor: second}
	p.Network = NetworkParams{Delay: p.Network.Delay, Ordered: true}
	c := &p.Client
	c.WaitMax, c.LeaseMax, c.Forget, c.BackOff = 6, 5, c.Forget+0.1, second/2
}

// keepCutting ends the connections of some clients at once, again and again.
func (sim *Simulation) keepCutting() {
	r := sim.absenceRand
	share := r.Float64()
	for _, c := range sim.clients {
		if s := c.session; r.chance(share) {
			c.awake(func() { c.leaveIf(s) })
		}
	}
	if !sim.closing {
		sim.after(r.around(sim.params.Absences.CutEvery), sim.keepCutting)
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
		c.task.plan(r.span(awayTime/2, 2*awayTime), c.send)
	default:
		c.retry()
	}
}
