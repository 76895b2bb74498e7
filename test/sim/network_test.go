package sim

import (
	"testing"

	"ticketing/consensus"
)

// After healing nothing waits behind what was wrong before it, a hello no more than a message.
// Otherwise a member would stay cut off in the calm, however often it dials again.
func TestHealingALinkDeliversWhatWaited(t *testing.T) {
	const hour = 3600 * second
	for name, holdUp := range map[string]func(l *link){
		"a clog":       func(l *link) { l.clogged = hour },
		"a slow hello": func(l *link) { l.lag, l.lagEnds = hour, hour },
	} {
		for _, ordered := range []bool{false, true} {
			sim := newSimulation(*firstSeed, Options{Members: 3, params: func(p *Params) {
				p.Network.Ordered, p.BareMajority, p.Changes = ordered, false, ChangeParams{}
			}})
			defer sim.close()
			for _, h := range sim.hosts {
				h.restart()
			}
			for _, c := range sim.clients {
				c.start()
			}
			sim.until(second)
			sim.network.each(func(_, _ *host, l *link) { holdUp(l) })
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
						t.Errorf("seed %d, %s, ordered %v: %s has not met %s", *firstSeed, name, ordered, h.name, sim.hosts[i].name)
					}
				}
			}
		}
	}
}

// Members wait longer for a silent connection after a large message, which may be past the
// beginning of the calm. That is their right, and no reason for an alarm.
func TestSilenceAfterALargeMessageEndsBeforeTheCalm(t *testing.T) {
	const healAt = 3 * second
	sim := quietCluster(*firstSeed, healAt)
	sim.at(healAt-second, func() {
		sim.network.each(func(from, to *host, _ *link) {
			ping := consensus.Ping(from.id)
			ping.Data = make([]byte, bulkBytes)
			sim.network.send(from, &consensus.Send{To: to.id, Message: ping})
		})
	})
	sim.at(healAt-millisecond, func() { sim.network.silence(func(_, _ *host) bool { return true }) })
	if f := sim.run(); f != nil {
		t.Errorf("seed %d: %v", *firstSeed, f)
	}
}
