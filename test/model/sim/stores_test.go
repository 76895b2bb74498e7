package sim

import (
	"slices"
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

// Two founders lose their stores, and the new ones meet each other before any member. Neither
// knows yet which stores are members, so they are right to answer each other's pings.
func TestTwoNewStoresMayPingEachOther(t *testing.T) {
	sim := quietRun(*firstSeed, 5, 10*second, ChangeParams{})
	sim.at(3*second, func() {
		lost := slices.DeleteFunc(slices.Clone(sim.hosts), (*host).leads)[:2]
		sim.network.cut(func(from, to *host) bool { return slices.Contains(lost, from) != slices.Contains(lost, to) })
		for _, h := range lost {
			sim.wipe(h, fault{pick: uint64(5*second) << 8})
		}
	})
	if f := sim.run(); f != nil {
		t.Errorf("seed %d: %v", *firstSeed, f)
	}
}
