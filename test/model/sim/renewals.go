package sim

import "ticketing/test/model/history"

const (
	// firstRenewingSeed keeps the earlier runs as they are, since they are recorded as catching mutations.
	firstRenewingSeed = 42
	// routineLease is in seconds. It is long enough for a renewal after a third of it to be routine.
	routineLease = 4
)

// drawRenewals makes every tenth run one in which holders renew as real clients do, and the leaders let such
// renewals share entries. Eight clients are no fleet, so the gap may be longer than that of ticketd.
func drawRenewals(seed uint64, p *Params) {
	if seed >= firstRenewingSeed && seed%10 == 2 {
		p.RenewalGap = newRNG(seed, streamRenewalParams).span(50*millisecond, 500*millisecond)
		p.Client.Keys, p.Client.Keep, p.Client.LeaseMax = 8, 0.5, routineLease
	}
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
