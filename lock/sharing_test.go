package lock

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// appendSharers appends n requests for key, numbered from first on.
func appendSharers(b []byte, key string, first, n uint64, limit uint16) []byte {
	for i := range n {
		b = AppendRequest(b, 1, &Request{Number: first + i, WaitMillis: WaitForever, LeaseMillis: 60_000, Limit: limit, Keys: keysOf(key)})
	}
	return b
}

func holdersOf(table *Table, key string) int {
	h, _ := table.Find(key)
	return h.Holders
}

func TestManyReadersAreGrantedOverSeveralEntries(t *testing.T) {
	table := New()
	table.Start(0, roomy(false))
	a, b := []byte("a"), []byte("b")
	batch := AppendAcquire(AppendAcquire(nil, 1, 1, 0, 60, a), 1, 1, 0, 60, b)
	batch = appendSharers(appendSharers(batch, "b", 1, 2, 0), "a", 10, SharersPerEntry+5, 0)
	batch = AppendRelease(AppendRelease(batch, 1, 2, a), 1, 3, b)
	table.Apply(7, appendSharers(batch, "b", 3, 1, 0), &discard{})
	if ofA, ofB := holdersOf(table, "a"), holdersOf(table, "b"); ofA != 1+SharersPerEntry || ofB != 1 {
		t.Fatalf("one entry grants a to %d and b to %d", ofA, ofB)
	}
	for _, table := range []*Table{copyOf(t, table), table} {
		if at, ok := table.NextWait(); !ok || at != 7 {
			t.Fatalf("the next entry is due at %d, %v", at, ok)
		}
		var got transcript
		table.Apply(7, AppendAcquire(nil, 2, 2, 0, 60, a), &got)
		if _, due := table.NextWait(); due || table.Waiters() != 0 || len(got) != 4+2+1 || got[6][0] != 'T' {
			t.Errorf("%d still wait after %q", table.Waiters(), got)
		}
	}
}

func TestTheLargestSemaphoreIsFullAtItsLimit(t *testing.T) {
	const most = 1<<16 - 1
	table := New()
	table.Start(0, roomy(false))
	table.Apply(0, appendSharers(appendSharers(nil, "k", 1, most, most), "k", 0, 1, 0), &discard{})
	if h, _ := table.FindToken("k", table.LastToken()); h.Holders != most || h.Place != most-1 || h.Waiters != 1 {
		t.Errorf("the last holder is %+v", h)
	}
}

// A snapshot saves each record that changes, so it shows how many a new leader touches.
func TestDetachingTouchesNoWaiter(t *testing.T) {
	table := New()
	table.Start(0, roomy(false))
	fillAt(table, 0, 1000, 60)
	waitForAll(table, 1000)
	snapshot := table.Snapshot()
	table.Start(1, roomy(false))
	if touched := snapshot.waiters.overlay.Len(); touched != 0 || table.Detached() != 1000 {
		t.Errorf("%d records were touched to detach %d", touched, table.Detached())
	}
}

func TestInAMassExpiryKeysWithWaitersComeFirst(t *testing.T) {
	table := New()
	table.Start(0, roomy(false))
	fillAt(table, 0, 10_000, 10)
	table.Apply(0, AppendAcquire(AppendAcquire(nil, 1, 1, 0, 11, []byte("k")), 2, 2, 60, 60, []byte("k")), &discard{})
	var contended []string
	table.Contended(func(h *LockInfo) bool {
		contended = append(contended, h.Key)
		return true
	})
	batch, _, _ := table.AppendExpires(nil, 11*second, false, 1, ExpiresBytes)
	table.Apply(11*second, batch, &discard{})
	if h, _ := table.Find("k"); h.Owner != 2 || !slices.Equal(contended, []string{"k"}) {
		t.Errorf("%q were contended, and after the first Expire the holder is %+v", contended, h)
	}
}

func TestTheHistoryKeepsTheLatestEnds(t *testing.T) {
	table := New()
	table.Start(0, roomy(true))
	var batch []byte
	for range HistoryMax + 100 {
		batch = AppendAcquire(batch, 1, 1, 0, 0, []byte("k")) // takes over from the one before
	}
	table.Apply(0, batch, &discard{})
	restored := copyOf(t, table)
	for _, table := range []*Table{table, restored} {
		table.Apply(0, AppendAcquire(nil, 1, 1, 0, 0, []byte("k")), &discard{})
		token := table.LastToken()
		table.History("k", func(e *End) bool {
			token--
			return e.Token == token && e.Reason == EndExpired
		})
		if n := table.LastToken() - token; n != HistoryMax {
			t.Errorf("%d ends in order, want %d", n, HistoryMax)
		}
	}
	equalDigests(t, "after another end", table, restored)
}

func TestAWatcherMissesNoChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, key := newWalk(rapidDice{t}), string(walkKey(0))
		seen, resets := map[uint64]bool{}, 0
		cancelOther := w.table.Watch(key, func(c Change) { t.Fatalf("a cancelled watcher gets %+v", c) })
		cancel := w.table.Watch(key, func(c Change) {
			switch {
			case c.Reset:
				resets++
			case c.Holder.Key != key || seen[c.Holder.Token] != (c.Ended != 0):
				t.Fatalf("%+v, with holders %v", c, seen)
			case c.Ended == 0:
				seen[c.Holder.Token] = true
			default:
				delete(seen, c.Holder.Token)
			}
		})
		cancelOther()
		for i := range 40 {
			if old := w.table; i == 20 {
				w.table = copyOf(t, old)
				w.table.Inherit(old)
			}
			w.next(&discard{})
			var holders []uint64
			w.table.Holders(key, func(h *LockInfo) bool {
				holders = append(holders, h.Token)
				return true
			})
			if !slices.Equal(holders, slices.Sorted(maps.Keys(seen))) {
				t.Fatalf("the holders are %v, and the watcher knows %v", holders, seen)
			}
		}
		cancel()
		if resets != 1 || len(w.table.observers.watchers) != 0 {
			t.Fatalf("%d resets, %d keys still watched", resets, len(w.table.observers.watchers))
		}
	})
}

func TestStatsCountPositionsAndTimes(t *testing.T) {
	table, key := New(), []byte("k")
	table.Start(0, roomy(false))
	for owner := range uint64(4) {
		table.Apply(0, AppendAcquire(nil, 1, owner, 60, 60, key), &discard{})
	}
	table.Start(0, roomy(false))
	table.Apply(second, AppendRelease(nil, 1, 2, key), &discard{})
	table.Apply(2*second, AppendAcquire(nil, 1, 2, 60, 60, key), &discard{})
	table.Apply(GracePeriod, nil, &discard{})
	restored := copyOf(t, table)
	restored.Inherit(table)
	if got, want := fmt.Sprint(restored.Stats()), "{2 3 1 2 {[1 0 0 0 0 0 0 1 0 0 0 0 0 0 0 0 0] 2} {[0 0 0 0 0 0 1 0 0 0 0 0 0 0 0 0 0] 1}}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
