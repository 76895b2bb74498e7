package lock

import (
	"slices"
	"testing"
)

// Lists one key, and its waiters in the order in which they will be granted.
func TestAKeyAndItsQueueAreShown(t *testing.T) {
	table := New()
	table.Start(0, roomy(true))
	const wait = 30
	var batch []byte
	for owner := range uint64(4) {
		batch = AppendAcquire(batch, 1, owner, wait, 60, []byte("k"))
	}
	table.Apply(7, AppendAcquire(batch, 1, 9, 0, 60, []byte("alone")), &discard{})
	if h, held := table.Find("k"); !held || h.Key != "k" || h.Token != 2 || h.Owner != 0 || h.Granted != 7 || h.Waiters != 3 {
		t.Errorf("found %+v, %v", h, held)
	}
	if h, held := table.Find("never"); held || h != (LockInfo{}) {
		t.Errorf("found %+v, %v", h, held)
	}
	if n := table.Arrivals(); n != 3 {
		t.Errorf("%d have waited", n)
	}
	queue := func(key string, most int) (owners []uint64) {
		table.Queue(key, func(w *WaiterInfo) bool {
			if !w.Limited || w.Deadline != 7+wait*1_000_000_000 {
				t.Errorf("waits: %+v", w)
			}
			owners = append(owners, w.Owner)
			return len(owners) < most
		})
		return owners
	}
	for _, tc := range []struct {
		key  string
		most int
		want []uint64
	}{{"k", 9, []uint64{1, 2, 3}}, {"k", 2, []uint64{1, 2}}, {"alone", 9, nil}, {"never", 9, nil}} {
		if got := queue(tc.key, tc.most); !slices.Equal(got, tc.want) {
			t.Errorf("%d at most who wait for %s: %d, want %d", tc.most, tc.key, got, tc.want)
		}
	}
	s := roomy(true)
	s.WaitZeroBlocks = true
	table.Start(8, s)
	table.Apply(9, AppendAcquire(nil, 1, 5, 0, 60, []byte("k")), &discard{})
	table.Queue("k", func(w *WaiterInfo) bool {
		if !w.Detached && *w != (WaiterInfo{Owner: 5, Since: 9, Deadline: never, Limit: 1, Keys: 1}) {
			t.Errorf("waits without limit: %+v", w)
		}
		return true
	})
	if n := table.Arrivals(); n != 4 {
		t.Errorf("%d have waited: a new leader must not forget", n)
	}
}

// A reserved key is not held, and has a queue.
func TestAReservedKeyIsShownByItsQueue(t *testing.T) {
	table := tableWithSets()
	if h, held := table.Find("c"); !held || h.Key != "c" || h.Token != 2 || h.Owner != 7 || h.Waiters != 1 || h.Keys != 2 {
		t.Errorf("found %+v, %v", h, held)
	}
	if h, held := table.Find("b"); held || h != (LockInfo{}) {
		t.Errorf("found %+v, %v", h, held)
	}
	var owners []uint64
	table.Queue("b", func(w *WaiterInfo) bool {
		owners = append(owners, w.Owner)
		return true
	})
	if !slices.Equal(owners, []uint64{8, 9}) {
		t.Errorf("%d wait", owners)
	}
}
