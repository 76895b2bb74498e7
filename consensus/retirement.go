package consensus

import (
	"fmt"
	"math"
)

// Retirement says why a store takes no part in its cluster any more.
type Retirement uint8

const (
	// NotRetired is the state of every working member.
	NotRetired Retirement = iota
	// Removed means that a change has taken the store off the list, and is done.
	Removed
	// Superseded means that the cluster was recovered without this store.
	Superseded
	// Outdated means that the store is an old copy of a sole voter, whose cluster has changed since.
	Outdated
)

// String returns "not retired", "removed", "superseded" or "outdated".
func (r Retirement) String() string {
	switch r {
	case NotRetired:
		return "not retired"
	case Removed:
		return "removed"
	case Superseded:
		return "superseded"
	case Outdated:
		return "outdated"
	}
	return fmt.Sprintf("retirement %d", uint8(r))
}

// The words by which a rejection retires a store. The peer protocol carries only the text, so
// they must never change, and no other rejection may contain them.
const (
	removedFromCluster   = "has been removed from the cluster"
	supersededByRecovery = "the cluster has been recovered without this store"
	provenSuccessor      = "belongs to the successor" // comes with supersededByRecovery
)

// Retired says whether this store has left its cluster for good, and why. The core stops taking
// part at once, but says so only when that is durable, so that the process may then exit.
func (c *Core) Retired() Retirement { return c.membership.retired }

func (c *Core) retiring() bool { return c.membership.record.Retired != NotRetired }

func (c *Core) retire(why Retirement) {
	if c.retiring() {
		return
	}
	c.membership.record.Retired = why
	c.writeMembership()
	c.download.stop()
	c.follow(0)
}

// retireIfRemoved retires this store once a list without it is done (rule 10). A store records
// no list from before it joined.
func (c *Core) retireIfRemoved() {
	if r := &c.membership.record; r.Done >= r.Newest.Slot && !r.Newest.names(c.cfg.Node, c.cfg.Store) {
		c.retire(Removed)
	}
}

// knowsRemoved reports whether the sender of h was a member, and a later list without it is done.
func (c *Core) knowsRemoved(h *Hello, theirs MemberList) bool {
	r := &c.membership.record
	if !r.hasList() || r.Done < r.Newest.Slot || r.Newest.names(h.Node, h.Store) {
		return false
	}
	if theirs.exists() {
		return theirs.Slot <= r.Newest.Slot
	}
	return h.Stores[h.Node-1] == h.Store && r.Newest.descendsFrom(h.Stores)
}

// checkFork deals with a hello whose list can't have been chosen in this member's log. Copies of
// the cluster's stores must then have gone their own way.
//
// A sole voter takes itself for the copy, since it would grant beside the real cluster. That needs
// a sender that has had the log from another process. A copy that runs elsewhere gives its joiners
// the original's address, so they never get its log.
func (c *Core) checkFork(h *Hello, theirs MemberList) error {
	sole := c.lists.alone && c.votes()
	// After the last list, the log is known to have no other up to this slot.
	last, known := c.membership.record.List.Slot, c.applied
	if sole { // no list is chosen without being on its disk
		known = math.MaxUint64
		for _, l := range c.lists.pending {
			last = l.Slot
		}
	}
	switch {
	case theirs.Slot <= last || theirs.Slot > known:
		return nil
	case sole && h.Applied != 0:
		c.retire(Outdated)
		return nil
	}
	return fmt.Errorf("node %d has a member list that is not in the log of node %d, so it has joined a copy of this cluster, or this is the copy: stop the copy",
		h.Node, c.cfg.Node)
}
