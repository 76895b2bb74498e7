package node

import (
	"fmt"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/edge"
)

// stormKeys fill the slices that double in size, and two of the largest.
const (
	largestSlice = expiresPerEntry << expiresDoublings
	stormKeys    = 3*largestSlice - expiresPerEntry + 100
)

func roomForStorm(c *Config) {
	c.Settings.MaxKeys, c.Settings.MaxWaiters = 2*stormKeys, 2*stormKeys
	c.MaxInflight = 2 * stormKeys
}

// askForStorm acquires stormKeys keys for a second, and waits for each of them.
func (r *replica) askForStorm() {
	c := r.open(edge.V2{})
	for i := range stormKeys {
		key := fmt.Sprintf("storm-%d", i)
		r.acquire(c, key, 0, 1, uint64(i))
		r.acquire(c, key, 60, 60, uint64(stormKeys+i))
	}
}

// proposes ends a round and returns how many Expires it proposed.
func (r *replica) proposes() int {
	before := r.node.stats.Expires
	r.flush()
	return int(r.node.stats.Expires - before)
}

// A storm of leases that expire together goes into the log in slices. Whoever asks
// meanwhile is in the very next entry, behind the slice that is under way and
// none other.
func TestMassExpiryDelaysACommandByOneSliceAtMost(t *testing.T) {
	for _, lazy := range []bool{false, true} {
		t.Run(fmt.Sprintf("lazy=%v", lazy), func(t *testing.T) {
			r := newReplica(t, roomForStorm, func(c *Config) { c.Settings.TakeOverExpired = lazy })
			r.askForStorm()
			r.settle()
			other := r.open(edge.V2{})
			r.now += 2 * second
			slices, rounds := 0, 0
			for ended := 0; ended < stormKeys && rounds < stormKeys; rounds++ {
				n := r.proposes()
				const commandsShare = 2
				if most := min(expiresPerEntry<<slices, largestSlice) + commandsShare; n > most {
					t.Errorf("an entry with %d Expires, at most %d are to be", n, most)
				}
				if n > 0 {
					slices++
				}
				ended += n
				// Asked while an entry is under way, proposed with the next,
				// answered when that is applied.
				if got, want := len(r.got[other]), max(0, rounds-1); got != want {
					t.Errorf("%d answers in round %d, want %d", got, rounds, want)
				}
				r.acquire(other, fmt.Sprintf("other-%d", rounds), 0, 60, uint64(rounds))
				r.sync()
			}
			if want := expiresDoublings + 3; slices != want {
				t.Errorf("the storm took %d entries, want %d", slices, want)
			}
		})
	}
}

// In a cluster several entries can be under way: only one of them has Expires.
func TestMassExpiryHasOneSliceInFlightAtATime(t *testing.T) {
	tr := newTrio(t, roomForStorm)
	leader := tr.leader(nil)
	leader.askForStorm()
	tr.pass(func() bool {
		at, ok := leader.node.table.NextExpiry(false)
		return ok && at <= leader.node.logTime()+lock.Time(2*second/1000)
	})
	leader.now += 5 * second / 1000
	if n := leader.proposes(); n != expiresPerEntry {
		t.Fatalf("the first slice has %d Expires, want %d", n, expiresPerEntry)
	}
	other := leader.open(edge.V2{})
	for i := range 2 {
		leader.sync() // no follower has the slice yet
		written := len(leader.written)
		leader.acquire(other, "other", 0, 60, uint64(i))
		if n := leader.proposes(); n > 0 {
			t.Errorf("%d more Expires on their way", n)
		}
		if len(leader.written) == written {
			t.Errorf("command %d waits for the slice to be applied", i)
		}
	}
}

// While more leases end than fit into an entry, the next Expires wait as long as
// the last took: half of the time is the others'. A disk that stalls makes
// them wait no longer than expireRestMax.
func TestMassExpiryLeavesHalfOfTheTimeToClients(t *testing.T) {
	const ms = second / 1000
	for _, lazy := range []bool{false, true} {
		for took, rest := range map[consensus.MonotonicTime]consensus.MonotonicTime{3 * ms: 3 * ms, 700 * ms: expireRestMax} {
			r := newReplica(t, roomForStorm, func(c *Config) { c.Settings.TakeOverExpired = lazy })
			r.askForStorm()
			r.settle()
			r.now += 2 * second
			if n := r.proposes(); n != expiresPerEntry {
				t.Fatalf("the first slice has %d Expires, want %d", n, expiresPerEntry)
			}
			r.now += took
			r.sync()
			if n := r.proposes(); n != 0 || r.out.Wake != r.now+rest {
				t.Errorf("lazy=%v: %d Expires at once after %v ns, and a wake in %v", lazy, n, took, r.out.Wake-r.now)
			}
			r.now += rest - 1
			if r.proposes() != 0 {
				t.Errorf("lazy=%v: Expires before %v ns have passed", lazy, rest)
			}
			r.now++
			if r.proposes() != 2*expiresPerEntry {
				t.Errorf("lazy=%v: no Expires when %v ns have passed", lazy, rest)
			}
		}
	}
}

// A few leases that end one after the other wait for nothing but each other.
func TestExpiryDoesNotPauseAfterASmallSlice(t *testing.T) {
	r := newReplica(t, roomForStorm, func(c *Config) { c.Settings.TakeOverExpired = false })
	c := r.open(edge.V2{})
	r.acquire(c, "one", 0, 1, 1)
	r.settle()
	r.now += second / 1000
	r.acquire(c, "two", 0, 1, 2)
	r.settle()
	first := r.out.Wake
	for i := range consensus.MonotonicTime(2) {
		r.now = r.out.Wake
		if r.now != first+i*second/1000 || r.proposes() != 1 {
			t.Fatalf("it wants to be woken %v ns after the first lease expires, and proposes no Expire", r.now-first)
		}
		r.now += second / 1000 * 9 / 10 // a rest as long would be over too late
		r.sync()
		r.flush()
	}
}
