package backend

import (
	"maps"
	"testing"

	"ticketing/lock"
)

// acquireAs locks key with a secret of that name, and returns the grant.
func (m *memoryNode) acquireAs(name, key string) lock.LockInfo {
	m.submit(lock.AppendAcquire(lock.AppendIdentify(nil, 0, "192.0.2.1:1", name), 0, 0, 0, 60, []byte(key)))
	m.settle()
	granted, _ := m.Table().Find(key)
	return granted
}

// Every scrape pays for this, so it must not list the table.
func TestTheOldestLocksAreFoundWithoutAListing(t *testing.T) {
	m := newMemoryNode(t)
	first := m.acquireAs("", "first")
	for i := range 2 * visitGrantTimes {
		m.submit(lock.AppendAcquire(nil, 0, 0, 0, 60, numberedKey(i)))
	}
	m.settle()
	check := func(wantVisits int, want map[string]lock.Time) {
		t.Helper()
		var o oldestLocks
		var visits int
		allocations := testing.AllocsPerRun(1, func() {
			for o, visits = (oldestLocks{}), 0; !o.done; visits++ {
				o.visit(m.Node)
			}
		})
		if !maps.Equal(o.ages, want) || visits != wantVisits || allocations > visitGrantTimes {
			t.Errorf("got %v in %d visits with %v allocations, want %v in %d", o.ages, visits, allocations, want, wantVisits)
		}
	}
	age := func(l lock.LockInfo) lock.Time { return m.LogTime() - l.Granted }
	check(1, map[string]lock.Time{"": age(first)})

	for _, name := range []string{"late", "done"} {
		m.submit(lock.AppendReleaseLater(nil, 0, m.acquireAs(name, name).Token, 60_000, []byte(name)))
	}
	oldest := m.acquireAs("late", "oldest")
	m.acquireAs("late", "younger")
	m.submit(lock.AppendRelease(nil, 0, first.Token+1, numberedKey(0)))
	m.acquireAs("late", "youngest") // its record is the one just freed, so it comes before those of the older ones
	check(4, map[string]lock.Time{"": age(first), "late": age(oldest), "done": 0})
}
