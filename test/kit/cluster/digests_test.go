package cluster

import (
	"testing"

	"ticketing/internal/api"
)

func TestTheLastCommonDigestIsFoundAndAllAreCompared(t *testing.T) {
	one, two, three := api.Digest{Index: 1024, Hash: "a"}, api.Digest{Index: 2048, Hash: "b"}, api.Digest{Index: 3072, Hash: "c"}
	for _, tc := range []struct {
		name  string
		nodes [][]api.Digest
		from  uint64
		index uint64
	}{
		{"all have all", [][]api.Digest{{one, two, three}, {one, two, three}, {one, two, three}}, 0, 3072},
		{"one is behind", [][]api.Digest{{one, two, three}, {one, two}, {one, two, three}}, 0, 2048},
		{"one began with a snapshot", [][]api.Digest{{one, two}, {two, three}, {one, two, three}}, 0, 2048},
		{"not before", [][]api.Digest{{one, two}, {one, two}, {one, two}}, 2049, 0},
		{"not yet", [][]api.Digest{{one}, {two}, {one, two}}, 0, 0},
		{"none at all", [][]api.Digest{nil, nil, nil}, 0, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if index, err := lastCommon(tc.nodes, tc.from); index != tc.index || err != nil {
				t.Errorf("got %d, %v, want %d", index, err, tc.index)
			}
		})
	}
	wrong := api.Digest{Index: 1024, Hash: "x"}
	if _, err := lastCommon([][]api.Digest{{one, two}, {one, two}, {wrong, two}}, 2048); err == nil {
		t.Error("a node differs, and nothing is said")
	}
}
