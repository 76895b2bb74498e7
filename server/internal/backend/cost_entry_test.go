package backend

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"ticketing/lock"
)

// fullEntryBytes is where the leader closes an entry.
const fullEntryBytes = 256 << 10

// slowestEntryBound is how many times as long as the slowest entry of rules 4 one of later rules may take. The slowest
// takes about 1.5 times as long, and a tenth more is within the noise.
//
// The slowest of rules 4 hands a million keys to waiting sets, in about 0.9 s. The slowest of all withdraws waiters
// behind large pools.
const slowestEntryBound = 1.65

// A virtual machine can lose a third of its speed at any moment, so a whole entry is seldom undisturbed. Each is
// timed in short stretches instead, of which the stopwatch keeps the best over several rounds.
const (
	stretchesPerEntry = 100
	usualRounds       = 3
	mostRounds        = 12 // for an entry that exceeds the bound
)

// BenchmarkSequencerCostsOfFullEntries fails if pools, holder IDs or stamps let one entry take much longer than
// it could before them. Each entry is the worst of its kind that is known, under the default caps.
func BenchmarkSequencerCostsOfFullEntries(b *testing.B) {
	older := entriesOfRules4()
	entries := slices.Concat(older, entriesOfRules5(), entriesOfRules6())
	watches := make([]stopwatch, len(entries))
	ratio := func(i int) float64 {
		var slowest time.Duration
		for _, w := range watches[:len(older)] {
			slowest = max(slowest, w.total())
		}
		return float64(watches[i].total()) / float64(slowest)
	}
	for round := range mostRounds {
		var suspects []int
		for i := len(older); i < len(entries); i++ {
			if round < usualRounds || ratio(i) > slowestEntryBound {
				suspects = append(suspects, i)
			}
		}
		if len(suspects) == 0 {
			break
		}
		// Further rounds can only lower a time, so both sides of the ratio get them.
		for i, e := range entries {
			if i < len(older) || slices.Contains(suspects, i) {
				e.measure(b, &watches[i])
			}
		}
	}
	for i, e := range entries {
		b.Run(e.name, func(b *testing.B) {
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(watches[i].total().Seconds()*1e3, "ms")
			b.ReportMetric(ratio(i), "ratio")
			if ratio(i) > slowestEntryBound {
				b.Errorf("it takes %.2f times as long as the slowest entry of rules 4, and the bound is %v", ratio(i), slowestEntryBound)
			}
		})
	}
}

// fullEntry is a kind of entry. prepare fills a table, and returns the commands of the entry by their
// index, or nil behind the last. The entry must give the result at least so many times.
type fullEntry struct {
	name    string
	prepare func(t *bareTable) (command func(i int) []byte)
	result  lock.Result
	times   int
}

func (e *fullEntry) measure(b *testing.B, w *stopwatch) {
	j := job{run: func(b *testing.B, _ int, w *stopwatch) {
		t := newBareTable(b, func(s *lock.Settings) {
			s.MaxKeys = 1_000_000
			s.MaxWaiters = 1_000_000
			s.TakeOverExpired = false
		})
		t.apply(lock.AppendIdentify(nil, 1, "192.0.2.1:50000", "team"))
		t.times(lock.PoolMax, func(i int) []byte { return lock.AppendAcquire(nil, 1, 0, 0, 60, shortKey(i)) })
		command := e.prepare(t)
		var batch []byte
		for i := 0; len(batch) < fullEntryBytes && command(i) != nil; i++ {
			batch = append(batch, command(i)...)
		}
		results, began := 0, w.now()
		t.Apply(t.now, batch, outcomeFunc(func(o *lock.Outcome) {
			if o.Result != e.result {
				return
			}
			if results++; results%(e.times/stretchesPerEntry) == 0 {
				w.record(w.now() - began)
				began = w.now()
			}
		}))
		w.record(w.now() - began)
		if results < e.times {
			b.Fatalf("%s: the entry has the result %d only %d times, want %d", e.name, e.result, results, e.times)
		}
	}}
	j.measure(b, 0, w)
}

type outcomeFunc func(*lock.Outcome)

func (f outcomeFunc) Outcome(o *lock.Outcome) { f(o) }

// shortKey is one of 64 keys that are held from the start. A command that names only such keys is as
// short as can be, so that most fit into an entry.
func shortKey(i int) []byte { return []byte{byte('!' + i%lock.PoolMax)} }

func shortKeys() (keys [][]byte) {
	for i := range lock.PoolMax {
		keys = append(keys, shortKey(i))
	}
	return keys
}

// ownKey is key i of those that only this number has.
func ownKey(number, i int) []byte { return fmt.Appendf(nil, "~%07d/%02d", number, i) }

// withOwnKeys appends such keys until there are count.
func withOwnKeys(keys [][]byte, number, count int) [][]byte {
	for i := len(keys); i < count; i++ {
		keys = append(keys, ownKey(number, i))
	}
	return keys
}

// shape completes a request for an exclusive key set.
type shape func(r *lock.Request)

func asKeySet(*lock.Request) {}

// asHolder gives the requests 0 to 63 one holder ID, the next 64 another, and so on.
func asHolder(r *lock.Request) {
	r.Take = lock.SetMax
	r.Holder = numberedHolder(int(r.Number / lock.PoolMax))
}

// asOwnHolder gives each request another holder ID.
func asOwnHolder(r *lock.Request) {
	r.Take = lock.SetMax
	r.Holder = numberedHolder(int(r.Number))
}

func numberedHolder(i int) lock.HolderID { return lock.HashHolder("team", fmt.Append(nil, i)) }

// waitFor returns a request with a note of its own, so that its refusals share no record in the history.
func waitFor(number int, keys [][]byte, as shape) []byte {
	r := lock.Request{
		Number: uint64(number), WaitMillis: 10_000, LeaseMillis: 60_000, Limit: 1, Keys: keys, Note: fmt.Append(nil, "job ", number),
	}
	as(&r)
	return lock.AppendRequest(nil, 1, &r)
}

const (
	// waitersPerEntry is more than an entry can withdraw, and than it can time out besides.
	waitersPerEntry = 14_400
	largeWaiters    = lock.LargeWaiterKeysMax / lock.PoolMax
)

// waitingSets lets sets wait, each for a short key and 15 of its own.
func (t *bareTable) waitingSets(as shape) {
	t.times(waitersPerEntry, func(i int) []byte { return waitFor(i, withOwnKeys([][]byte{shortKey(i)}, i, lock.SetMax), as) })
}

func withdrawal(number int) []byte {
	return lock.AppendWithdraw(nil, 1, uint64(number), shortKey(number))
}

// handOffs holds as many sets as the caps allow, with a waiting set at each key of each. It returns their releases.
func handOffs(as shape) func(t *bareTable) func(int) []byte {
	const sets = 3900
	heldKeys := func(set int) [][]byte { return withOwnKeys(nil, set, lock.SetMax) }
	return func(t *bareTable) func(int) []byte {
		before := t.LastToken()
		t.times(sets, func(i int) []byte { return waitFor(i, heldKeys(i), as) })
		t.times(sets*lock.SetMax, func(i int) []byte {
			wanted := heldKeys(i / lock.SetMax)[i%lock.SetMax]
			return waitFor(sets+i, withOwnKeys([][]byte{wanted}, sets+i, lock.SetMax), as)
		})
		t.pass(2 * time.Second) // so that the history records each release
		return func(i int) []byte {
			if i == sets {
				return nil
			}
			return lock.AppendRelease(nil, 1, before+1+uint64(i), heldKeys(i)[0])
		}
	}
}

func entriesOfRules4() []fullEntry {
	return []fullEntry{
		{"withdrawals of sets", func(t *bareTable) func(int) []byte {
			t.waitingSets(asKeySet)
			return withdrawal
		}, lock.TimedOut, 13_000},
		{"withdrawals behind and of sets", withdrawalsBehind(lock.SetMax, asKeySet), lock.TimedOut, 13_000},
		{"hand-offs to sets", handOffs(asKeySet), lock.Granted, 62_400},
	}
}

func entriesOfRules5() []fullEntry {
	return []fullEntry{
		{"hand-offs to sets with holder IDs", handOffs(asHolder), lock.Granted, 62_400},
		{"withdrawals behind and of large pools", withdrawalsBehind(lock.PoolMax, asOwnHolder), lock.TimedOut, 13_000},
		{"tries of large pools", func(*bareTable) func(int) []byte {
			return func(i int) []byte {
				return lock.AppendRequest(nil, 1, &lock.Request{Number: uint64(i), Limit: 1, Keys: shortKeys(), Note: fmt.Append(nil, i), Take: 1})
			}
		}, lock.TimedOut, 1400},
		{"retries of a large pool that reserves keys", func(t *bareTable) func(int) []byte {
			t.times(lock.SetMax-1, func(i int) []byte { return lock.AppendRelease(nil, 1, uint64(1+i), shortKey(i)) })
			return func(i int) []byte {
				return lock.AppendRequest(nil, 1, &lock.Request{WaitMillis: 10_000, Limit: 1, Try: uint16(i), Keys: shortKeys(), Take: lock.SetMax})
			}
		}, lock.TimedOut, 1400},
		{"releases by ID that each end 64 waiters", func(t *bareTable) func(int) []byte {
			t.waitingSets(asHolder)
			return func(i int) []byte { return lock.AppendFindHolder(nil, 1, 0, numberedHolder(i), shortKeys()) }
		}, lock.TimedOut, 13_000},
		{"acquires that each meet 64 overdue waiters", func(t *bareTable) func(int) []byte {
			t.waitingSets(asHolder)
			t.pass(10 * time.Second)
			const timedOutFirst = lock.TimeoutsPerEntry / lock.SetMax / lock.PoolMax
			return func(i int) []byte {
				return lock.AppendRequest(nil, 1, &lock.Request{
					Number: math.MaxUint64, Limit: 1, Keys: shortKeys(), Take: 1, Holder: numberedHolder(timedOutFirst + i),
				})
			}
		}, lock.TimedOut, 13_000},
		{"renewals by ID that each meet 64 waiters", func(t *bareTable) func(int) []byte {
			t.waitingSets(asHolder)
			return func(i int) []byte { return lock.AppendRenewHolder(nil, 1, 0, 1000, numberedHolder(i%200), shortKeys()) }
		}, lock.TimedOut, 1500},
	}
}

func entriesOfRules6() []fullEntry {
	return []fullEntry{
		{"withdrawals of stamped sets from long queues", func(t *bareTable) func(int) []byte {
			t.pass(time.Second)
			scattered := func(r *lock.Request) {
				r.Take = lock.SetMax
				r.Stamp = 1 + lock.Time(r.Number)*7919%waitersPerEntry
			}
			t.times(waitersPerEntry, func(i int) []byte { return waitFor(i, shortKeys()[:lock.SetMax], scattered) })
			return func(i int) []byte { return lock.AppendWithdraw(nil, 1, uint64(i), shortKey(0)) }
		}, lock.TimedOut, 13_000},
		{"withdrawals of keepers before large pools", keepersBeforePools, lock.Withdrawn, 13_000},
	}
}

// keepersBeforePools lets as many large pools wait as may, each at keys that are all free and kept from it. The entry
// withdraws keepers that are first at one key each of 16 pools, which gives none of those a key.
func keepersBeforePools(t *bareTable) func(int) []byte {
	const pools = largeWaiters / lock.SetMax * lock.SetMax
	const staying = lock.SetMax - 1 // keys of a pool for each keeper that is not withdrawn
	t.times(waitersPerEntry, func(i int) []byte {
		keys := [][]byte{shortKey(i)}
		for pool := range lock.SetMax - 1 {
			keys = append(keys, ownKey(i*lock.SetMax%pools+pool, 0))
		}
		return waitFor(i, keys, asKeySet)
	})
	t.times(pools, func(pool int) (batch []byte) {
		for i, keys := range slices.Collect(slices.Chunk(withOwnKeys(nil, pool, lock.PoolMax)[1:], staying)) {
			batch = append(batch, waitFor(1<<20+pool*lock.PoolMax+i, append([][]byte{shortKey(0)}, keys...), asKeySet)...)
		}
		return batch
	})
	t.newLeader()
	t.times(pools, func(pool int) []byte { return waitFor(2<<20+pool, withOwnKeys(nil, pool, lock.PoolMax), asOwnHolder) })
	return withdrawal
}

// withdrawalsBehind lets as many waiters of a size wait as large pools may, each one key short of 16. Sets wait
// behind them at the keys that they reserve, so whenever such a set leaves, 15 of them are looked at. The
// entry withdraws the sets, and in the end those in front.
func withdrawalsBehind(size int, as shape) func(t *bareTable) func(int) []byte {
	const reserved = lock.SetMax - 1
	const sets = fullEntryBytes/19 - largeWaiters // a withdrawal has 19 bytes
	return func(t *bareTable) func(int) []byte {
		t.times(largeWaiters, func(i int) (batch []byte) {
			keys := withOwnKeys([][]byte{shortKey(sets + i)}, i, size)
			for _, key := range keys[1+reserved:] {
				batch = lock.AppendAcquire(batch, 1, 0, 0, 60, key)
			}
			return append(batch, waitFor(sets+i, keys, as)...)
		})
		t.times(sets, func(i int) []byte {
			keys := [][]byte{shortKey(i)}
			first := i * reserved % (largeWaiters - reserved)
			for inFront := first; inFront < first+reserved; inFront++ {
				keys = append(keys, ownKey(inFront, 1+i%reserved))
			}
			return waitFor(i, keys, as)
		})
		return withdrawal
	}
}
