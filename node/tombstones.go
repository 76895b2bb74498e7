package node

import "ticketing/lock"

// tombstones record the acquires that were withdrawn or retried while commands were queued. An earlier try of such an
// acquire may still be queued. It is void, because it would hold a key for nobody.
//
// A tombstone must outlast the runs that were queued when it was made. So tombstones and runs belong to an older or a
// newer generation, and the older tombstones are dropped when no older run is left.
type tombstones struct{ older, newer *generation }

type generation struct {
	runs      int               // how many of its runs are queued
	voidBelow map[acquireID]int // its tombstones: tries below the value are void
}

// acquireID is what all tries of an acquire have in common.
type acquireID struct {
	number   uint64
	firstKey string
}

func newGeneration() *generation { return &generation{voidBelow: map[acquireID]int{}} }

func (t *tombstones) len() int { return len(t.older.voidBelow) + len(t.newer.voidBelow) }

// add records the retries and withdrawals among commands.
func (t *tombstones) add(commands []byte) {
	for r := range lock.Commands(commands) {
		if a := (acquireID{r.Number, string(r.FirstKey)}); r.Try > t.newer.voidBelow[a] {
			t.newer.voidBelow[a] = r.Try
		}
	}
}

func (t *tombstones) void(r *lock.Sent) bool {
	a := acquireID{r.Number, string(r.FirstKey)}
	return r.Repeatable && r.Try < max(t.older.voidBelow[a], t.newer.voidBelow[a])
}

// age drops the tombstones that are older than every queued run.
func (t *tombstones) age() {
	for t.len() > 0 && t.older.runs == 0 {
		t.older, t.newer = t.newer, newGeneration()
	}
}
