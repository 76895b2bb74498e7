package consensus

import (
	"bytes"
	"fmt"
	"strings"
)

// A recovery replaces a cluster by its successor, of the next generation, and the old members must stop. But
// a new founding begins at generation 0 again, so a higher generation may also be an old disk that has come
// back. A successor's ID therefore names its predecessors, and only that is proof enough to retire a store.

// successorBytes is how much of a successor's ID is new. The rest is the start of its predecessor's, so
// an ID names the last three predecessors.
const successorBytes = 4

// Successor returns the ID of a cluster that takes the place of id's. It takes its new bytes from random,
// or all of them if id is not known.
func (id ClusterID) Successor(random ClusterID) ClusterID {
	if id != (ClusterID{}) {
		copy(random[successorBytes:], id[:])
	}
	return random
}

// ClusterID returns the ID that this store's cluster has, or will have with its first list. It is
// zero until the cluster has formed.
func (r *MembershipRecord) ClusterID() ClusterID { return idOf(r.Newest, r.Stores) }

func idOf(newest MemberList, stores [MaxMembers]StoreID) ClusterID {
	if newest.exists() || stores == [MaxMembers]StoreID{} {
		return newest.Cluster
	}
	return clusterOf(stores)
}

// succeeds reports whether the ID of l shows that recoveries have made it out of the cluster id, which is of
// an earlier generation. Stores that releases 1.2.0 and 1.3.0 have recovered have a random ID, which shows nothing.
func (l MemberList) succeeds(id ClusterID, generation uint32) bool {
	added := successorBytes * uint64(l.Generation-generation)
	return added < uint64(len(id)) && bytes.HasPrefix(id[:], l.Cluster[added:])
}

// earlierGeneration words the rejection of the sender of h, whose list is theirs. Both texts have the words
// that RejectedBy looks for.
func (c *Core) earlierGeneration(h *Hello, theirs MemberList) error {
	if c.membership.record.Newest.succeeds(idOf(theirs, h.Stores), theirs.Generation) {
		return fmt.Errorf("%s, and node %d %s, so node %d runs on a %s: to use its machine in this cluster, join with a new data directory",
			supersededByRecovery, c.cfg.Node, provenSuccessor, h.Node, staleCopy)
	}
	return fmt.Errorf("either node %d runs on an old disk, from before the cluster was founded anew, or %s and node %d runs on a %s: "+
		"keep the one whose cluster has your locks, and give the other a new data directory",
		c.cfg.Node, supersededByRecovery, h.Node, staleCopy)
}

// rejectedByLaterGeneration retires this store if the member has proof. Without that it takes a majority of the
// voters, so that no minority of old disks can stop a cluster.
func (c *Core) rejectedByLaterGeneration(from NodeID, why string) {
	p := &c.membership.probation
	if m, _ := c.List().Member(from); m.Voter {
		p.laterGeneration.add(from)
	}
	if strings.Contains(why, provenSuccessor) || 2*p.laterGeneration.count() > c.List().Voters() {
		c.retire(Superseded)
	}
}
