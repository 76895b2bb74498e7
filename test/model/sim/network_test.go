package sim

import (
	"testing"

	"ticketing/consensus"
)

// After healing nothing waits behind a clog, a hello no more than a message.
// Otherwise a member would stay cut off in the calm, however often it dials again.
func TestHealingACloggedLinkDeliversWhatWaited(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		sim := newSimulation(*firstSeed, Options{Members: 3, features: noFeatures, params: func(p *Params) {
			p.Network.Ordered, p.BareMajority = ordered, false
		}})
		defer sim.close()
		for _, h := range sim.hosts {
			h.restart()
		}
		for _, c := range sim.clients {
			c.start()
		}
		sim.until(second)
		sim.network.each(func(_, _ *host, l *link) { l.clogged = 3600 * second })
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

// Healing ends neither a slow message nor a silent connection. The members must get over both
// by themselves before the calm, and within settling where nothing entitles them to more.
func TestMembersGetOverWhatTheFaultsLeaveBehind(t *testing.T) {
	const healAt = 3 * second
	for name, c := range map[string]struct {
		before       func(*Simulation) // a second before the faults end
		silent, late bool
	}{
		"silence":                       {before: func(*Simulation) {}, silent: true},
		"silence after a large message": {before: sendLargePings, silent: true, late: true},
		"slow hellos":                   {before: restartBehindSlowHellos, late: true},
	} {
		sim := quietCluster(*firstSeed, healAt)
		sim.at(healAt-second, func() { c.before(sim) })
		sim.at(healAt-millisecond, func() { sim.network.silence(func(_, _ *host) bool { return c.silent }) })
		sim.at(healAt+settling, func() {
			if late := sim.leader() == nil; late != c.late {
				t.Errorf("seed %d, %s: without a leader %.0f s after healing: %v, want %v", *firstSeed, name, settling.Seconds(), late, c.late)
			}
		})
		if f := sim.run(); f != nil {
			t.Errorf("seed %d, %s: %v", *firstSeed, name, f)
		}
	}
}

// sendLargePings makes all members wait longer before they give up a silent connection.
func sendLargePings(sim *Simulation) {
	sim.network.each(func(from, to *host, _ *link) {
		ping := consensus.Ping(from.id)
		ping.Data = make([]byte, 64<<10)
		sim.network.send(from, &consensus.Send{To: to.id, Message: ping})
	})
}

func restartBehindSlowHellos(sim *Simulation) {
	sim.network.each(func(_, _ *host, l *link) { l.lag, l.lagEnds = 2*settling, sim.now+second })
	for _, h := range sim.hosts {
		h.crash("killed")
		h.restart()
	}
}
