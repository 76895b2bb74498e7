package sim

import "ticketing/test/model/history"

// routineLease is in seconds. It is long enough for a renewal after a third of it to be routine.
const routineLease = 4

// drawRenewals lets holders renew as real clients do, and the leaders let such renewals share
// entries. Eight clients are no fleet, so the gap may be longer than that of ticketd.
func drawRenewals(r rng, p *Params) {
	p.RenewalGap = r.span(50*millisecond, 500*millisecond)
	p.Client.Keys = 8
	p.Client.Keep = 0.5
	p.Client.LeaseMax = routineLease
}

// renewsRoutinely plans a further renewal after a third of routineLease, or reports false.
func (t *task) renewsRoutinely() bool {
	sim := t.c.sim
	if sim.params.RenewalGap == 0 || sim.closing || !sim.clientRand.chance(0.7) {
		return false
	}
	t.plan(routineLease*second/3, func() {
		o := &op{Op: history.Op{Kind: history.Keep, Key: t.grant.keys[0], Token: t.grant.token}}
		if t.c.sendsQ() {
			o.LeaseMillis = 1000 * routineLease
		} else {
			o.Lease = routineLease
		}
		t.try(o, t.release)
	})
	return true
}

// drawOverlappingRenewals lets holders renew in the background, as real clients do. So a leader
// that stalls has several requests with one token, of different ages. Nobody waits for these
// renewals, so it also lifts the limit on a connection's requests.
func drawOverlappingRenewals(r rng, p *Params) {
	p.RenewBeforeRelease, p.MaxInflight = 0.3+0.4*r.Float64(), []int{1 << 16}
}

// renewsBeforeRelease sends a renewal whose answer nobody awaits and plans the release, or reports false.
func (t *task) renewsBeforeRelease() bool {
	c := t.c
	if c.wire3 || !c.session.up || c.sim.closing || !c.sim.clientRand.chance(c.sim.params.RenewBeforeRelease) {
		return false
	}
	c.send(t.newRenewal())
	t.plan(c.sim.clientRand.around(200*millisecond), t.release)
	return true
}
