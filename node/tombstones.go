package node

import (
	"ticketing/lock"
	"ticketing/node/exchange"
)

// tombstones record the acquires that were withdrawn or retried while commands were queued. An earlier try of such an
// acquire may still be queued. It is void, because it would hold a key for nobody.
//
// A tombstone must outlast the runs that were queued when it was made. So tombstones and runs belong to an older or a
// newer generation, and the older tombstones are dropped when no older run is left.
type tombstones struct {
	generation uint64
	runs       [2]int                      // how many are queued, by generation modulo 2
	voidBelow  [2]map[exchange.Acquire]int // the tombstones, indexed like runs: tries below the value are void
}

func (t *tombstones) len() int { return len(t.voidBelow[0]) + len(t.voidBelow[1]) }

func (t *tombstones) add(s *exchange.Supersession) {
	i := t.generation % 2
	if t.voidBelow[i] == nil {
		t.voidBelow[i] = map[exchange.Acquire]int{}
	}
	t.voidBelow[i][s.Acquire] = max(t.voidBelow[i][s.Acquire], s.Below)
}

func (t *tombstones) void(r *lock.Sent) bool {
	a := exchange.Acquire{Number: r.Number, FirstKey: string(r.FirstKey)}
	return r.Repeatable && int(r.Try) < max(t.voidBelow[0][a], t.voidBelow[1][a])
}

// age forgets the tombstones that no queued run can need.
func (t *tombstones) age() {
	for t.len() > 0 && t.runs[(t.generation+1)%2] == 0 {
		t.generation++
		t.voidBelow[t.generation%2] = nil
	}
}
