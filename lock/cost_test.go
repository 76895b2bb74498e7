package lock

import (
	"slices"
	"testing"
)

// These tests count work. server/internal/backend/cost_test.go measures its time.

// Holders once gathered and sorted all holders, which shows as allocations.
func TestTheFirstHolderIsListedWithoutTheOthers(t *testing.T) {
	allocations := func(readers uint64) float64 {
		table := New()
		table.Start(0, roomy(false))
		table.Apply(0, appendSharers(nil, "k", 1, readers, 0), &discard{})
		return testing.AllocsPerRun(10, func() { table.Holders("k", func(*LockInfo) bool { return false }) })
	}
	if few, many := allocations(10), allocations(5000); many > few {
		t.Errorf("%v allocations with few readers, and %v with many", few, many)
	}
}

// A snapshot saves each record that changes, so it shows how many are touched.
func TestBindingsEndWithoutTouchingAGrant(t *testing.T) {
	s := roomy(false)
	s.ReleaseOnDisconnect = true
	for name, unbind := range map[string]func(*Table){
		"a new leader": func(table *Table) { table.Start(0, s) },
		"a drain":      func(table *Table) { table.Apply(0, AppendDrain(nil), &discard{}) },
	} {
		table := New()
		table.Start(0, s)
		fillAt(table, 0, 1000, 60)
		before, snapshot := table.Digest(), table.Snapshot()
		unbind(table)
		table.Apply(0, AppendDisconnect(nil, 1), &discard{})
		if touched := snapshot.grants.overlay.Len(); touched != 0 || table.Keys() != 1000 {
			t.Errorf("%s: %d records were touched, and %d grants have outlived their connection", name, touched, table.Keys())
		}
		chunk, _ := snapshot.Next(1 << 20)
		restorer := NewRestorer()
		_ = restorer.Add(chunk) // Table returns the error again
		if old, err := restorer.Table(); err != nil || old.Digest() != before {
			t.Errorf("%s: the snapshot has lost its bindings: %v", name, err)
		}
		copyOf(t, table) // it checks the digest
	}
}

func TestAnAcquireAtTheKeyCapPassesEachWantedGrantOnce(t *testing.T) {
	const n = 1000
	s := roomy(true)
	s.MaxKeys = n
	table := New()
	table.Start(0, s)
	fillAt(table, 0, n, 1)
	waitForAll(table, n)
	try := func(now Time) string {
		var got transcript
		table.Apply(now, AppendAcquire(nil, 1, 1, 0, 60, []byte("new")), &got)
		return got[len(got)-1][:1]
	}
	if got := try(2 * second); got != "B" || table.grants.deadlines.First() != 0 {
		t.Errorf("the answer is %s, and the next acquire would pass grant %d again", got, table.grants.deadlines.First())
	}
	at, _ := table.NextExpiry(false)
	if _, count, _ := table.AppendExpires(nil, 2*second, false, 2*n, ExpiresBytes); count != n || at != second {
		t.Errorf("the leader finds %d expired grants, the first from %d", count, at)
	}
	if got := try(6 * second); got != "A" || len(table.grants.aside) != 0 {
		t.Errorf("once the waits are over, the answer is %s, and %d grants are set aside", got, len(table.grants.aside))
	}
}

func TestExpiredSharersAreCountedOnce(t *testing.T) {
	table := New()
	table.Start(0, roomy(true))
	table.Apply(0, appendSharers(nil, "k", 1, 100, 0), &discard{})
	table.Apply(second, appendSharers(nil, "k", 101, 5, 0), &discard{})
	s := table.sharersOf(table.keys.find([]byte("k")))
	got := []int{s.expiredAt(60*second - 1), s.expiredAt(60 * second)}
	s.DeleteMin() // a second count would miss this one
	got = append(got, s.expiredAt(60*second), s.expiredAt(61*second))
	if !slices.Equal(got, []int{0, 100, 100, 105}) {
		t.Errorf("counted %v", got)
	}
}

// Clients of wire 2 often share one owner number.
func TestAReconnectDoesNotRestartTheSearchForDetachedWaiters(t *testing.T) {
	const owner = 7
	key := []byte("k")
	table := New()
	table.Start(0, roomy(false))
	batch := AppendAcquire(nil, 1, 0, 0, 60, key)
	for conn := range Conn(100) {
		batch = AppendAcquire(batch, 2+conn, owner, 60, 60, key)
	}
	batch = AppendDisconnect(AppendAcquire(batch, 200, owner+1, 60, 60, key), 200)
	batch = AppendAcquire(batch, 201, owner, 60, 60, key) // searches to the end
	table.Apply(0, AppendAcquire(AppendDisconnect(batch, 2), 202, owner, 60, 60, key), &discard{})
	r := table.waiters.byOwner[ownerAtKey{owner, table.keys.find(key)}]
	if front := table.waiters.At(table.front(table.keys.find(key))); r.cursor != 0 || front.conn != 202 {
		t.Errorf("the search would go on at waiter %d, and connection %d is in front", r.cursor, front.conn)
	}
}
