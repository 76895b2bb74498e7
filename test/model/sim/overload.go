package sim

import (
	"ticketing/consensus"
	"ticketing/test/model/history"
)

// OverloadParams make a leader queue commands, which takes thousands of requests at its usual window.
type OverloadParams struct {
	WindowBytes int  // 0 is the usual window, and no heavy client
	BurstEvery  Time // the mean time between two bursts of a heavy client
}

const (
	// burstRequests is the size of a heavy client's burst, and burstsMax how many a run has.
	burstRequests = 1200
	burstsMax     = 2
	heavyKey      = "heavy"

	// windowBytesMax is the largest OverloadParams.WindowBytes, and has room for about ten commands.
	windowBytesMax = 400
)

// drawOverload also lifts the limits that would refuse a burst, or that are meant for small entries.
func drawOverload(r rng, p *Params) {
	// A leader decides one window in a few rounds. So slow rounds need a larger one, or the
	// ordinary clients alone would queue for longer than the checks allow.
	least := max(1, int(windowBytesMax*p.RoundDelay/roundDelayMax))
	p.Overload = OverloadParams{WindowBytes: r.between(least, windowBytesMax), BurstEvery: r.span(second, p.Duration/3)}
	p.MaxInflight, p.Limits = []int{1 << 16}, consensus.Limits{}
}

// sendHeavyBurst has a client of the leader try one key very often at once.
func (sim *Simulation) sendHeavyBurst() {
	if !sim.faulty || sim.checks.stats.HeavyBursts == burstsMax {
		return
	}
	sim.after(sim.params.Overload.BurstEvery, sim.sendHeavyBurst)
	for _, c := range sim.clients {
		if c.canBurst() {
			for range burstRequests {
				c.send(&op{Op: sim.newRequest([]string{heavyKey}, 1, 0, 500)})
			}
			sim.checks.stats.HeavyBursts++
			last := sim.history[len(sim.history)-1]
			sim.after(sim.params.Client.Delay*4, func() { sim.withdrawElsewhere(last) })
			return
		}
	}
}

// withdrawElsewhere takes o back on another connection to its host, which does not wait behind the burst.
func (sim *Simulation) withdrawElsewhere(o *op) {
	for _, c := range sim.clients {
		if c.session != o.session && c.canBurst() && c.session.host == o.session.host {
			c.send(&op{Op: history.Op{Kind: history.Withdraw, Request: o.Request, Owner: o.Request, Key: heavyKey}})
			return
		}
	}
}

// canBurst reports whether c can send a Q to a leader now.
func (c *client) canBurst() bool {
	s := c.session
	return s.up && s.extended && !s.wire3 && !c.suspended && s.host.leads()
}
