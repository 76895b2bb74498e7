package cluster

import (
	"testing"

	"ticketing/admin"
)

func TestTheLastCommonDigestIsFoundAndAllAreCompared(t *testing.T) {
	one, two, three := admin.Digest{Index: 1024, Hash: "a"}, admin.Digest{Index: 2048, Hash: "b"}, admin.Digest{Index: 3072, Hash: "c"}
	for _, tc := range []struct {
		name  string
		nodes [][]admin.Digest
		from  uint64
		index uint64
	}{
		{"all have all", [][]admin.Digest{{one, two, three}, {one, two, three}, {one, two, three}}, 0, 3072},
		{"one is behind", [][]admin.Digest{{one, two, three}, {one, two}, {one, two, three}}, 0, 2048},
		{"one began with a snapshot", [][]admin.Digest{{one, two}, {two, three}, {one, two, three}}, 0, 2048},
		{"not before", [][]admin.Digest{{one, two}, {one, two}, {one, two}}, 2049, 0},
		{"not yet", [][]admin.Digest{{one}, {two}, {one, two}}, 0, 0},
		{"none at all", [][]admin.Digest{nil, nil, nil}, 0, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if index, err := lastCommon(tc.nodes, tc.from); index != tc.index || err != nil {
				t.Errorf("got %d, %v, want %d", index, err, tc.index)
			}
		})
	}
	wrong := admin.Digest{Index: 1024, Hash: "x"}
	if _, err := lastCommon([][]admin.Digest{{one, two}, {one, two}, {wrong, two}}, 2048); err == nil {
		t.Error("a node differs, and nothing is said")
	}
}
