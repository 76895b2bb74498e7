package sim

import "testing"

// After healing nothing waits behind what was wrong before it, a hello no more
// than a message (seed 800000389: a replaced store was never met).
func TestHealingACloggedLinkDeliversWhatWaited(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		sim := newSimulation(*firstSeed, Options{Members: 3, params: func(p *Params) { p.Network.Ordered = ordered }})
		defer sim.close()
		for _, h := range sim.hosts {
			h.restart()
		}
		for _, c := range sim.clients {
			c.start()
		}
		sim.until(second)
		sim.network.each(func(_, _ *host, l *link) { l.clogged = sim.now + 3600*second })
		for _, h := range sim.hosts {
			h.crash("killed")
			h.restart()
		}
		sim.until(2 * second)
		sim.heal()
		sim.until(4 * second)
		for _, h := range sim.hosts {
			hello, _ := h.node.Hello()
			for i, process := range hello.KnownProcesses[:3] {
				if h.id != sim.hosts[i].id && process == 0 {
					t.Errorf("seed %d, ordered %v: %s has not met %s", *firstSeed, ordered, h.name, sim.hosts[i].name)
				}
			}
		}
	}
}
