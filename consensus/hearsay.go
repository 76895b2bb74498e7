package consensus

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
)

// A hello carries the newest list that its sender knows to be chosen, and says how far that
// change has come. This file takes from it whom to talk to and when a change is done. It never
// changes whose votes count (rule 12).

// clusterOf returns the ID of the cluster whose first list has these stores.
func clusterOf(stores [MaxMembers]StoreID) ClusterID {
	hash := sha256.New()
	for i := range stores {
		hash.Write(stores[i][:])
	}
	return ClusterID(hash.Sum(nil))
}

// descendsFrom reports whether l is a list of the cluster that had these stores before it had
// lists. A member from that time knows no cluster ID.
func (l MemberList) descendsFrom(stores [MaxMembers]StoreID) bool {
	return l.Cluster == clusterOf(stores) ||
		slices.ContainsFunc(l.Members, func(m Member) bool { return m.Store == stores[m.Node-1] })
}

// ErrAnotherCluster is wrapped by the error of HandleHello for a member of a cluster that has this
// one's name, and that goes on regardless of this one.
var ErrAnotherCluster = errors.New("peer belongs to another cluster")

// checkCluster returns an error if the sender of h, whose list is theirs, belongs to another
// cluster or generation. A new store belongs to none yet.
func (c *Core) checkCluster(h *Hello, theirs MemberList) error {
	r := &c.membership.record
	ours := r.Newest
	switch {
	case !theirs.exists() && h.Stores == [MaxMembers]StoreID{}, !r.hasList() && !r.formed():
		return nil
	case theirs.Generation < ours.Generation:
		return c.earlierGeneration(h, theirs)
	case theirs.Generation > ours.Generation:
		return fmt.Errorf("%w, which ticketd recover has made", ErrAnotherCluster)
	case theirs.exists() && ours.exists() && theirs.Cluster != ours.Cluster,
		theirs.exists() && !ours.exists() && !theirs.descendsFrom(r.Stores):
		return fmt.Errorf("%w of the same name, with the ID %x", ErrAnotherCluster, theirs.Cluster)
	}
	return nil
}

// learnList takes note of the list in a hello from this member's own cluster.
func (c *Core) learnList(h *Hello, theirs MemberList) {
	r := &c.membership.record
	switch {
	case !theirs.exists():
	case !r.hasList() && !r.formed():
		// This store was created to replace another, and waits to be listed. It would remember
		// having been a learner, so if it is listed as a voter, it is a stale copy.
		if theirs.names(c.cfg.Node, c.cfg.Store) && !theirs.namesVoter(c.cfg.Node, c.cfg.Store) {
			r.State = MemberLearner
			c.recordHearsay(theirs, h.Done)
		}
	case c.namedBy(h):
		c.recordHearsay(theirs, h.Done)
	case c.leader == 0 && theirs.Slot > r.Newest.Slot && theirs.Slot >= c.contacts.introduced.Slot:
		// The sender can name this process only once it is dialled. A member that has a leader
		// learns of the sender from the log, and need not trust what may be a copy.
		c.contacts.introduced = introduction{MemberList: theirs, done: h.Done}
		c.reviewLists()
	}
}

// ageIntroduction forgets an introduction that has brought no leader. One from a copy could
// otherwise displace the real members until this process ends.
func (c *Core) ageIntroduction() {
	i := &c.contacts.introduced
	if !i.exists() {
		return
	}
	if i.elections++; i.elections > introductionElections {
		*i = introduction{}
		c.reviewLists()
	}
}

func (c *Core) recordHearsay(l MemberList, done Slot) {
	r := &c.membership.record
	if l.Slot <= r.Newest.Slot && done <= r.Done {
		return
	}
	if l.Slot > r.Newest.Slot {
		r.setNewest(l)
	}
	r.Done = max(r.Done, done)
	c.writeMembership()
	c.reviewLists()
	c.retireIfRemoved()
}

// countApplied records the newest change as done once a majority of its voters have reported
// that they have applied it durably (rule 10).
func (c *Core) countApplied() {
	m := &c.membership
	newest := m.record.Newest
	if m.record.Done >= newest.Slot {
		return
	}
	applied := 0
	for _, member := range newest.Members {
		h := &m.peers[member.Node-1]
		if member.Node == c.cfg.Node {
			h = &m.hello
		}
		if member.Voter && h.Store == member.Store && h.Applied >= newest.Slot {
			applied++
		}
	}
	if applied >= c.Quorum(newest) {
		c.recordHearsay(newest, newest.Slot)
	}
}

// strangerReason returns why the sender of h, which is no contact, is rejected.
func (c *Core) strangerReason(h *Hello, theirs MemberList) error {
	r := &c.membership.record
	switch {
	case c.cfg.InMemory && c.knowsRemoved(h, theirs):
		return fmt.Errorf("node %d with store %x %s, and will apply again", h.Node, h.Store, removedFromCluster)
	case c.cfg.InMemory:
		return fmt.Errorf("the member list of this node does not name node %d with store %x", h.Node, h.Store)
	case c.knowsRemoved(h, theirs):
		return fmt.Errorf("node %d with store %x %s: the machine can join again with a new data directory", h.Node, h.Store, removedFromCluster)
	case !theirs.exists() && h.Stores != [MaxMembers]StoreID{} && r.hasList() && !r.Newest.descendsFrom(h.Stores):
		return fmt.Errorf("%w of the same name, which was founded with other stores", ErrAnotherCluster)
	case theirs.Slot > r.Newest.Slot || r.Newest.names(h.Node, h.Store):
		return fmt.Errorf("this node has not yet applied the member list that names node %d with store %x", h.Node, h.Store)
	case c.contacts.set.has(h.Node):
		return fmt.Errorf("unknown store %x for node %d (expected %x); to replace the old store, run: ticket replace-store %[2]d %[1]x",
			h.Store, h.Node, c.contacts.stores[h.Node-1])
	}
	return fmt.Errorf("peer claims to be node %d, but this is node %d of %d, and no member has that number",
		h.Node, c.cfg.Node, len(c.List().Members))
}
