package fleet

import (
	"context"
	"fmt"
	"time"

	"ticketing/admin"
)

// Equal waits until all nodes, which must run, have the digest of the table
// after one and the same entry, not before from, and returns its index. The
// error says how they differ, or that ctx was over before: digests are of every
// 1,024th entry, so something must go on writing them.
func (f *Fleet) Equal(ctx context.Context, from uint64) (index uint64, err error) {
	for {
		index, err := f.compare(ctx, from)
		if index != 0 || err != nil {
			return index, err
		}
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("the nodes do not come to the same entry from %d on: %w", from, ctx.Err())
		case <-time.After(lookInterval):
		}
	}
}

func (f *Fleet) compare(ctx context.Context, from uint64) (index uint64, err error) {
	var digests [][]admin.Digest
	for _, n := range f.nodes {
		s, err := f.Status(ctx, n.number)
		if err != nil {
			return 0, nil // not up yet
		}
		digests = append(digests, s.Digests)
	}
	return lastCommon(digests, from)
}

// lastCommon returns the latest entry, not before from, of which each node has a
// digest, 0 if there is none, and compares all that each has.
func lastCommon(digests [][]admin.Digest, from uint64) (index uint64, err error) {
	hashes := map[uint64][]string{}
	for _, ofNode := range digests {
		for _, d := range ofNode {
			hashes[d.Index] = append(hashes[d.Index], d.Hash)
		}
	}
	for at, list := range hashes {
		if len(list) < len(digests) {
			continue
		}
		for _, hash := range list {
			if hash != list[0] {
				return 0, fmt.Errorf("the tables of the nodes differ after entry %d: %v", at, list)
			}
		}
		if at >= from {
			index = max(index, at)
		}
	}
	return index, nil
}
