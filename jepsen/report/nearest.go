package report

import (
	"cmp"
	"slices"

	"ticketing/test/model/history"
)

// nearest returns the n items with the smallest distance, in their original order.
// This is how a long run fits into a page: it keeps what is near the first violation.
func nearest[T any](items []T, n int, distance func(T) int64) []T {
	if len(items) <= n {
		return items
	}
	order, distances := make([]int, len(items)), make([]int64, len(items))
	for i, item := range items {
		order[i], distances[i] = i, distance(item)
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(distances[a], distances[b]), a-b) })
	slices.Sort(order[:n])
	kept := make([]T, n)
	for i := range kept {
		kept[i] = items[order[i]]
	}
	return kept
}

// gap is how far a moment is from a span, 0 inside it.
func gap(at int64, s history.Interval) int64 { return max(0, s.From-at, at-s.Until) }

// causeDistance is how far a moment is from a violation. Later moments count as much
// further away, because the cause is before it.
func causeDistance(violation, at int64) int64 { return max(violation-at, (at-violation)*10) }
