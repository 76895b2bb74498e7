package checker

import (
	"fmt"
	"maps"
	"slices"

	"ticketing/jepsen/record"
)

// judgeDigests: at each index all nodes have the same digest. At least one index must
// have a digest from every node, not counting those that were members only for a while.
func judgeDigests(r *record.Run) record.Verdict {
	v := fine(Digests)
	byEntry := map[record.Entry][]record.Digest{}
	for _, d := range r.Digests {
		byEntry[d.Entry()] = append(byEntry[d.Entry()], d)
	}
	compared := false
	for _, entry := range slices.SortedFunc(maps.Keys(byEntry), record.Entry.Compare) {
		first := byEntry[entry][0]
		reported := map[int]bool{}
		for _, d := range byEntry[entry] {
			if d.Node <= r.Nodes {
				reported[d.Node] = true
			}
			if d.Hash != first.Hash {
				violate(&v, record.Violation{At: r.End, Summary: "Lock tables differ after the same log entry", Nodes: []int{first.Node, d.Node}},
					"after entry %d node %d has %s and node %d has %s", entry.Index, first.Node, first.Hash, d.Node, d.Hash)
			}
		}
		compared = compared || len(reported) == r.Nodes
	}
	if !compared {
		addFinding(&v, record.Vacuous, "no log entry has a digest from all %d nodes", r.Nodes)
	}
	return v
}

// judgeNodes: no process ends unless a fault asks for it, and the members tell a store
// from its copies.
func judgeNodes(r *record.Run) record.Verdict {
	v := fine(Nodes)
	summaries := map[string]string{
		record.ExitKind:      "A node exited unexpectedly",
		record.MisjudgedKind: "The members mistook a copy of a store for the original",
	}
	for _, e := range r.Events {
		if summary := summaries[e.Kind]; summary != "" {
			violate(&v, record.Violation{At: e.From, Summary: summary, Nodes: e.Nodes},
				"at %.6fs %s", seconds(e.From), e.What)
		}
	}
	return v
}

// judgeUnexpectedReplies: every reply answers something that was asked, once.
func judgeUnexpectedReplies(r *record.Run) record.Verdict {
	v := fine(UnexpectedReplies)
	for _, s := range r.UnexpectedReplies {
		found := record.Violation{At: r.End, Summary: "A node sent a reply that answers no open request"}
		var at float64
		var client, conn, node int
		// The harness's own clients begin with this; other workloads need not.
		if _, err := fmt.Sscanf(s, "[%fs] client %d, connection %d, node %d:", &at, &client, &conn, &node); err == nil {
			found.At, found.Nodes = int64(at*1e9), []int{node}
			if len(v.Findings) < maxFindings {
				found.Ops = lastOn(r.Ops, conn)
			}
		}
		violate(&v, found, "%s", s)
	}
	return v
}

// lastOn returns the index of the last request on a connection, if there is one.
func lastOn(ops []record.Op, conn int) []int {
	for i := len(ops) - 1; i >= 0; i-- {
		if ops[i].Conn == conn {
			return []int{i}
		}
	}
	return nil
}
