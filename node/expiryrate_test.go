package node

import (
	"fmt"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/test/kit/need"
)

// roundTripRounds is how many rounds of a slowTrio, of 1 ms each, an entry needs to be chosen.
const roundTripRounds = 8

// slowTrio is a cluster whose leader has several entries in flight, as on a real network.
type slowTrio struct {
	*trio
	leader, follower *replica
	requests         uint64
}

func newSlowTrio(t *testing.T) *slowTrio {
	tr := newTrio(t, func(c *Config) { c.Settings.MaxKeys = 1 << 20 })
	s := &slowTrio{trio: tr, leader: tr.leader(nil)}
	s.follower = tr.follower(s.leader)
	for _, r := range tr.replicas {
		if r != s.leader && r != s.follower {
			tr.cut = r.id()
		}
	}
	return s
}

// roundTrip asks for perRound new keys in each round, and returns how many were granted.
func (s *slowTrio) roundTrip(perRound, keyLength int, leaseMillis uint32) int {
	before := s.leader.node.table.LastToken()
	for i := range roundTripRounds {
		for range perRound {
			s.requests++
			key := fmt.Appendf(nil, "%0*d", keyLength, s.requests)
			s.leader.node.pending.add(lock.AppendRequest(nil, 0, &lock.Request{Number: s.requests, LeaseMillis: leaseMillis, Limit: 1, Keys: [][]byte{key}}))
		}
		s.frozen = s.follower
		if i == 0 {
			s.frozen = nil
		}
		for s.round() {
		}
		for _, r := range s.replicas {
			r.now += second / 1000
		}
	}
	return int(s.leader.node.table.LastToken() - max(before, settings().TokenSeed))
}

// Clients that never release leave no more dead keys than the cluster grants in a few round
// trips, even if they ask for more than one entry of Expires per round trip can free.
func TestExpiryKeepsUpWithAnyRateOfGrants(t *testing.T) {
	need.Slow(t)
	for name, load := range map[string]struct{ perRound, keyLength int }{
		"a high rate":                      {800, 8},
		"more than the Expires could name": {1200, lock.KeyMax},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSlowTrio(t)
			const roundTrips, lag = 16, 5
			granted := 0
			for range roundTrips {
				granted += s.roundTrip(load.perRound, load.keyLength, 1)
			}
			if held := s.leader.node.table.Keys(); held > lag*granted/roundTrips {
				t.Errorf("%d of %d grants are still held after %d round trips", held, granted, roundTrips)
			}
			if least := roundTrips / 2 * min(roundTripRounds*load.perRound, entryBytes/(2*lock.KeyMax)); granted < least {
				t.Errorf("expiry has left room for only %d grants, want at least %d", granted, least)
			}
		})
	}
}

// The leases of a burst end when no more commands come that could set the pace.
func TestABurstIsFreedInLargeSlices(t *testing.T) {
	const leaseMillis = 100
	s := newSlowTrio(t)
	for range 5 {
		s.roundTrip(1000, 8, leaseMillis)
	}
	end := s.leader.now + leaseMillis*second/1000
	for s.leader.now < end {
		s.roundTrip(0, 0, 0)
	}
	const allowed = 30 // slices of the first size would need over 300
	for i := 0; s.leader.node.table.Keys() > 0; i++ {
		if i == allowed {
			t.Fatalf("%d keys are left %v ms after the last lease", s.leader.node.table.Keys(), (s.leader.now-end)/consensus.MonotonicTime(1e6))
		}
		s.roundTrip(0, 0, 0)
	}
}
