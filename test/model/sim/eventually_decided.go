package sim

// retryTime is how long past its wait the Go client repeats an acquire, before it reports
// an unknown outcome.
const retryTime = 6 * second

// eventuallyDecided checks that a call gets a definite answer before the Go client would give
// up. The time counts once the faults have ended; leaders are still killed and restarted then.
func eventuallyDecided(sim *Simulation, c *call) {
	sim.at(max(c.deadline, Time(sim.checks.calmFrom()))+retryTime, func() { requireDecided(sim, c) })
}

func requireDecided(sim *Simulation, c *call) {
	switch afterMove := sim.operator.movedAt + settling + retryTime; {
	case c.ended:
	case sim.now < afterMove:
		// A move that was begun among the faults has ended late, and a sole voter waits after each start.
		sim.at(afterMove, func() { requireDecided(sim, c) })
	default:
		checkKnownOutcomes.failf("c%d does not know the outcome of %v, %.0f s after its wait ended",
			c.task.c.id, c.last, (sim.now - c.deadline).Seconds())
	}
}
