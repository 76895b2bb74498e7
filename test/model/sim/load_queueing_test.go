package sim

import (
	"container/list"
	"testing"

	"ticketing/lock"
)

func TestCountObjects(t *testing.T) {
	type link struct{ next *link }
	ring := &link{next: &link{}}
	ring.next.next = ring
	shared := &link{}
	boxed := list.New()
	boxed.PushBack(&link{})

	for _, tc := range []struct {
		name string
		root any
		want int
	}{
		{"a nil pointer is no object", (*link)(nil), 0},
		{"a ring is walked once", ring, 2},
		{"two pointers to one object count once", [2]*link{shared, shared}, 1},
		{"a buffer is one object, whatever its size", make([]byte, 1<<20), 1},
		{"a slice counts with what it points to", []*link{{}, {}}, 3},
		{"a map counts by its entries and what they point to", map[int]*link{1: nil, 2: {}}, 3},
		{"a list counts with its root, its element and the value in that", boxed, 4},
		{"the lock table is left out", lock.New(), 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := countObjects(tc.root); got != tc.want {
				t.Errorf("%d objects, want %d", got, tc.want)
			}
		})
	}
}
