package container

import "github.com/RaduBerinde/btreemap"

// Tree is a sorted map.
type Tree[K, V any] struct{ *btreemap.BTreeMap[K, V] }

// NewTree returns an empty tree that is sorted by compare.
func NewTree[K, V any](compare func(a, b K) int) *Tree[K, V] {
	const degree, spareNodes = 16, 1 // most trees are small, and there may be many
	return &Tree[K, V]{btreemap.NewWithFreeList(degree, compare, btreemap.NewFreeList[K, V](spareNodes))}
}

// All yields the entries in ascending order.
func (t *Tree[K, V]) All(yield func(K, V) bool) {
	t.AscendFunc(btreemap.Min[K](), btreemap.Max[K](), yield)
}

// From yields the entries from key on, in ascending order.
func (t *Tree[K, V]) From(key K, yield func(K, V) bool) {
	t.AscendFunc(btreemap.GE(key), btreemap.Max[K](), yield)
}
