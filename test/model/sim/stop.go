package sim

// shutdown is the progress of a graceful stop.
type shutdown struct {
	requested bool
	drained   bool
	// keepsUntil is the log time until which waiters that disconnect now keep their
	// positions at least; 0 before the drain.
	keepsUntil Time
}

const (
	// stopTime is how long a graceful stop may take before the process is killed.
	stopTime = 4 * second
	// closeTime is the longest that a drained process goes on redirecting clients.
	closeTime = 200 * millisecond
)

// stop begins a graceful shutdown.
func (h *host) stop() {
	if h.node == nil || h.shutdown.requested {
		return
	}
	h.shutdown.requested = true
	h.sim.checks.handedOver.stopping(h.sim, h)
	h.sim.checks.calm.leaves(h)
	life := h.life
	h.deliver(life, h.drain)
	h.sim.after(stopTime, func() {
		if h.life == life {
			h.sim.checks.handedOver.drained(h.sim, h)
			h.crash("killed: the graceful stop took too long")
		}
	})
}

func (h *host) drain() {
	h.node.Drain()
	h.shutdown.keepsUntil = Time(h.node.LogTime()) + gracePeriod
	for _, s := range h.sessions() {
		if s.extended && h.sim.sharingRand.chance(0.25) { // a drain is too short for this to happen by chance
			h.hangUp(s)
		}
	}
}

// exit closes the connections of a drained process and ends it. Rounds go on meanwhile.
func (h *host) exit() {
	h.shutdown.drained = true
	h.sim.checks.handedOver.drained(h.sim, h)
	for _, e := range h.edges {
		e.Shutdown()
		e.downArrives()
	}
	life := h.life
	h.sim.after(h.sim.sharingRand.span(0, closeTime), func() {
		h.run(life, func() {
			for _, e := range h.edges {
				e.DismissAll()
				e.downArrives()
			}
			h.crash("stopped as asked")
		})
	})
}
