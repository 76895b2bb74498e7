package verdict

import (
	"maps"
	"slices"

	"ticketing/jepsen/record"
)

// judgeDigests: at each index all nodes have the same digest. There must be an
// index of which all have told, or the nodes were not compared.
func judgeDigests(r *record.Run) record.Verdict {
	v := fine(Digests)
	byIndex := map[uint64][]record.Digest{}
	for _, d := range r.Digests {
		byIndex[d.Index] = append(byIndex[d.Index], d)
	}
	compared := false
	for _, index := range slices.Sorted(maps.Keys(byIndex)) {
		first := byIndex[index][0]
		told := map[int]bool{}
		for _, d := range byIndex[index] {
			told[d.Node] = true
			if d.Hash != first.Hash {
				tell(&v, record.Violated, nil, "after entry %d node %d has %s and node %d has %s", index, first.Node, first.Hash, d.Node, d.Hash)
			}
		}
		compared = compared || len(told) == r.Nodes
	}
	if !compared {
		tell(&v, record.Vacuous, nil, "no log entry has a digest from all %d nodes", r.Nodes)
	}
	return v
}

// judgeNodes: no process ends unless a fault asks for it.
func judgeNodes(r *record.Run) record.Verdict {
	v := fine(Nodes)
	for _, e := range r.Events {
		if e.Kind == record.ExitKind {
			tell(&v, record.Violated, nil, "at %.6fs node %v exited unexpectedly: %s", float64(e.From)/1e9, e.Nodes, e.What)
		}
	}
	return v
}

// judgeStrays: every reply answers something that was asked, once.
func judgeStrays(r *record.Run) record.Verdict {
	v := fine(Strays)
	for _, s := range r.Strays {
		tell(&v, record.Violated, nil, "%s", s)
	}
	return v
}
