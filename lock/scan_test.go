package lock

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func listAll(table *Table) (all []LockInfo) {
	table.List(func(h *LockInfo) bool {
		all = append(all, *h)
		return true
	})
	return all
}

// Whatever ends between its steps, and even if a snapshot replaces the table, a scan lists
// in order each hold that still exists when its turn comes.
func TestScanListsEachLastingHoldOnce(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		table := New()
		table.Start(0, roomy(true))
		var batch []byte
		for i := range 20 {
			set := keysOf(fmt.Sprint(i, "a"), fmt.Sprint(i, "b"), fmt.Sprint(i, "c"))
			batch = AppendAcquireSet(batch, 1, 7, 0, 60, set[:1+i%3])
		}
		table.Apply(0, batch, &discard{})
		left, scan := listAll(table), NewScan(0, "")
		if skipped := rapid.IntRange(0, len(left)).Draw(rt, "skipped"); skipped > 0 {
			left, scan = left[skipped:], NewScan(left[skipped-1].Token, left[skipped-1].Key)
		}
		for end, copies := false, 0; !end; {
			if all := listAll(table); len(all) > 0 && rapid.Bool().Draw(rt, "release") {
				h := rapid.SampledFrom(all).Draw(rt, "released")
				table.Apply(0, AppendRevoke(nil, 1, h.Token, []byte(h.Key)), &discard{})
				left = slices.DeleteFunc(left, func(other LockInfo) bool { return other.Token == h.Token })
			}
			if copies < 3 && rapid.IntRange(0, 9).Draw(rt, "restore") == 0 {
				table, copies = copyOf(t, table), copies+1
			}
			wanted := rapid.IntRange(1, 5).Draw(rt, "wanted")
			end = table.Step(scan, rapid.IntRange(1, 5).Draw(rt, "most"), func(h *LockInfo) bool {
				if len(left) == 0 || *h != left[0] {
					rt.Fatalf("listed %+v, but left are %+v", *h, left)
				}
				left, wanted = left[1:], wanted-1
				return wanted > 0
			})
		}
		scan.Close()
		if len(left) > 0 || len(table.scans) > 0 {
			rt.Fatalf("%d holds were not listed, and %d scans stay open", len(left), len(table.scans))
		}
	})
}

// Keys that get new tokens all the time are at the end of the list. A scan that has lost
// its last grants there must not walk the table again.
func TestAScanKeepsItsPositionWhenItsGrantsEnd(t *testing.T) {
	const n, ended = 1000, 300
	table := New()
	table.Start(0, roomy(true))
	fillAt(table, 0, n, 60)
	all, scan := listAll(table), NewScan(0, "")
	table.Step(scan, n-1, func(*LockInfo) bool { return true })
	for _, h := range slices.Backward(all[n-1-ended : n-1]) {
		table.Apply(0, AppendRelease(nil, 1, h.Token, []byte(h.Key)), &discard{})
	}
	var got LockInfo
	if end := table.Step(scan, 1, func(h *LockInfo) bool { got = *h; return true }); !end || got != all[n-1] {
		t.Errorf("a step of one grant listed %+v; end: %v", got, end)
	}
}

// A page behind a lock that has ended has to be searched for, and that counts as work.
func TestAScanWalksToItsBeginningInSteps(t *testing.T) {
	const n, most = 1000, 100
	table := New()
	table.Start(0, roomy(true))
	fillAt(table, 0, n, 60)
	scan, steps := NewScan(table.LastToken(), "unknown"), 1
	for !table.Step(scan, most, func(*LockInfo) bool { return true }) {
		steps++
	}
	if steps != n/most {
		t.Errorf("%d steps of %d passed %d grants", steps, most, n)
	}
}
