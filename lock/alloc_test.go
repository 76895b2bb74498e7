//go:build !invariants

package lock

import "testing"

// A table in a steady state allocates nothing.
func TestNothingIsAllocatedPerCommand(t *testing.T) {
	for name, s := range map[string]Settings{
		"lazy":             {TakeOverExpired: true},
		"strict":           {},
		"release on gone":  {TakeOverExpired: true, ReleaseOnDisconnect: true},
		"wait zero blocks": {WaitZeroBlocks: true},
	} {
		s.Version, s.MaxKeys, s.MaxWaiters, s.MaxWaitersPerKey = ExtendedVersion, 1000, 1000, 1000
		table := New()
		table.Start(0, s)
		round := roundOf(table)
		table.Apply(0, AppendIdentify(nil, 7, "192.0.2.1:5000", "team"), nil)
		for table.history.total < HistoryMax { // it grows until then
			round()
		}
		if n := testing.AllocsPerRun(200, round); n != 0 {
			t.Errorf("%s: %v allocations a round", name, n)
		}
	}
}

// roundOf returns a round of all commands with all their outcomes, that ends
// with an empty table.
func roundOf(table *Table) func() {
	var batch []byte
	var sink discard
	key, other := []byte("some-key"), []byte("another")
	set, wider := keysOf("another", "some-key"), keysOf("another", "some-key", "third")
	return func() {
		token := table.LastToken()
		batch = AppendAcquireSet(batch[:0], 1, 1, 0, 10, set)
		batch = AppendAcquireSet(batch, 2, 2, 60_000, 1, wider)
		batch = AppendAcquireSet(batch, 3, 3, 500, 10, wider)
		batch = AppendAcquire(batch, 4, 4, 60, 1, other)
		batch = AppendRelease(batch, 1, token+1, key)
		batch = AppendReleaseSet(batch, 1, 1, token+1, wider)
		batch = AppendReleaseSet(batch, 1, 1, token+1, set)
		table.Apply(table.now+1_000_000_000, batch, &sink)
		for table.Keys() > 0 {
			batch, _, _ = table.AppendExpires(batch[:0], table.now, false, 10, ExpiresBytes)
			table.Apply(table.now+1_000_000_000, batch, &sink)
		}
		token = table.LastToken()
		batch = AppendRequest(batch[:0], 7, &Request{Number: 1, Limit: 1, LeaseMillis: 50, Keys: set[:1], Note: key})
		batch = AppendRequest(batch, 7, &Request{Number: 2, Limit: 1, WaitMillis: 50, Keys: set[:1], Note: key})
		batch = AppendRelease(AppendRenew(batch, 7, token+1, 90, other), 7, token+1, other)
		table.Apply(table.now, AppendWithdraw(batch, 7, 2, other), &sink)
		token = table.LastToken()
		batch = AppendAcquire(batch[:0], 1, 1, 0, 10, key)
		batch = AppendAcquire(batch, 2, 2, 60, 10, key)
		batch = AppendAcquire(batch, 3, 3, 1, 10, key)
		batch = AppendAcquire(batch, 4, 4, 60, 10, key)
		batch = AppendAcquire(batch, 5, 5, 0, 2, other)
		batch = AppendKeep(batch, 1, token+1, 20, key)
		batch = AppendRelease(batch, 1, token+1, key)
		table.Apply(table.now+1_000_000_000, batch, &sink)
		batch = AppendDisconnect(AppendDisconnect(batch[:0], 4), 9)
		table.Apply(table.now+2_000_000_000, batch, &sink)
		batch, _, _ = table.AppendExpires(batch[:0], table.now, false, 10, ExpiresBytes)
		table.Apply(table.now, batch, &sink)
		table.Apply(table.now+30_000_000_000, nil, &sink)
		for table.Keys() > 0 {
			batch, _, _ = table.AppendExpires(batch[:0], table.now, false, 10, ExpiresBytes)
			table.Apply(table.now+10_000_000_000, batch, &sink)
		}
	}
}
