package cluster

import (
	"context"
	"fmt"

	"ticketing/internal/api"
)

// AwaitEqualDigests waits until all nodes have a digest of the lock table at the same
// log entry, from or later, and returns its index. Different digests are an error.
// Digests are taken every 1,024 entries, so something must keep writing.
func (c *Cluster) AwaitEqualDigests(ctx context.Context, from uint64) (index uint64, err error) {
	if late := Poll(ctx, func() bool {
		index, err = c.compare(ctx, from)
		return index != 0 || err != nil
	}); late != nil {
		return 0, fmt.Errorf("the nodes have no common digest from entry %d on: %w", from, late)
	}
	return index, err
}

func (c *Cluster) compare(ctx context.Context, from uint64) (index uint64, err error) {
	var digests [][]api.Digest
	for _, n := range c.members() {
		s, err := c.Status(ctx, n.number)
		if err != nil {
			return 0, nil // not up yet
		}
		digests = append(digests, s.Digests)
	}
	return lastCommon(digests, from)
}

// lastCommon compares the digests that all nodes have. It returns the latest such entry
// that is not before from, or 0.
func lastCommon(digests [][]api.Digest, from uint64) (index uint64, err error) {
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
