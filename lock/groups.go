package lock

import (
	"cmp"
	"container/heap"

	"ticketing/lock/internal/container"
)

// group is the records on a shelf that are of one key, one client or one host. It has at least one.
type group[N cmp.Ordered] struct {
	name     N
	records  container.List[recordID]
	count    int32
	position int32 // in groups.crowded, if it is there
}

// groups divides the records of a shelf, and knows the largest part.
type groups[N cmp.Ordered] struct {
	byName  map[N]*group[N]
	usual   int32
	crowded largestFirst[N] // those with more records than usual
}

func newGroups[N cmp.Ordered](usual int32) groups[N] {
	return groups[N]{byName: map[N]*group[N]{}, usual: usual}
}

// join counts one more record in the group of that name.
func (gs *groups[N]) join(name N) *group[N] {
	g := gs.byName[name]
	if g == nil {
		g = &group[N]{name: name}
		gs.byName[name] = g
	}
	switch g.count++; {
	case g.count == gs.usual+1:
		heap.Push(&gs.crowded, g)
	case g.count > gs.usual:
		heap.Fix(&gs.crowded, int(g.position))
	}
	return g
}

func (gs *groups[N]) leave(g *group[N]) {
	switch g.count--; {
	case g.count == 0:
		delete(gs.byName, g.name)
	case g.count == gs.usual:
		heap.Remove(&gs.crowded, int(g.position))
	case g.count > gs.usual:
		heap.Fix(&gs.crowded, int(g.position))
	}
}

// mostCrowded returns the largest group if it has more records than usual, and otherwise nil.
func (gs *groups[N]) mostCrowded() *group[N] {
	if len(gs.crowded) == 0 {
		return nil
	}
	return gs.crowded[0]
}

// largestFirst is a heap. Names break ties, so its top does not depend on how it was built, and is
// the same in a restored table.
type largestFirst[N cmp.Ordered] []*group[N]

func (h *largestFirst[N]) Len() int { return len(*h) }

func (h *largestFirst[N]) Less(i, j int) bool {
	a, b := (*h)[i], (*h)[j]
	return a.count > b.count || a.count == b.count && a.name < b.name
}

func (h *largestFirst[N]) Swap(i, j int) {
	a, b := (*h)[i], (*h)[j]
	(*h)[i], (*h)[j], a.position, b.position = b, a, b.position, a.position
}

func (h *largestFirst[N]) Push(x any) {
	g := x.(*group[N])
	g.position, *h = int32(len(*h)), append(*h, g)
}

func (h *largestFirst[N]) Pop() any {
	last := len(*h) - 1
	g := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return g
}
