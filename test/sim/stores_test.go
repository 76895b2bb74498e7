package sim

import (
	"testing"

	"ticketing/lock"
)

// A store is lost five seconds before the calm, and the operator replaces it only after the
// calm has begun. Until the new store has been admitted and has heard the leader, its process
// is right to tell clients that it knows no leader. Older rules replace a store without a list.
func TestAStoreThatIsReplacedLateDisturbsNoCalm(t *testing.T) {
	const healAt, noticedAfter = 3 * second, settling + second
	const lostAt = healAt + aftermath - settling
	for _, rules := range []uint32{lock.BaseVersion, lock.Version} {
		for seed := range uint64(8) {
			sim := quietCluster(seed, healAt)
			p := &sim.params
			p.Settings = []lock.Settings{{Version: rules, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 16}}
			sim.reduction.Clients, p.Sharing, p.Requests, p.Calm = nil, SharingParams{}, 0, aftermath+3*second
			// Clients that keep losing their connections come to the new store again and again.
			p.Client.StartAt, p.Client.BackOff, p.Client.Reset = lostAt+3*second, 10*millisecond, 0.5
			sim.at(lostAt-millisecond, func() {
				sim.wipe(sim.follower(), fault{pick: uint64(noticedAfter)<<8 | seed&1})
			})
			if f := sim.run(); f != nil {
				t.Errorf("rules %d, seed %d: %v", rules, seed, f)
			}
		}
	}
}
