package consensus

import (
	"iter"
	"slices"
)

// This file decides whose votes count. "Rule N" here and in the neighbouring files is a rule
// of docs/internals/MEMBERSHIP.md, which gives the reasons.

// lists is what follows from the member lists in the log. reviewLists derives all of it.
type lists struct {
	inForce MemberList   // rule 1
	pending []MemberList // effective and not applied, in the order of the log
	quorum  quorum

	votesInAll votes // who is a voter in every one of these lists, and so may lead (rule 7)
	alone      bool  // this member is a quorum by itself

	// touched says that a follower has accepted an entry which may add a pending list, or end one.
	touched bool
}

// reviewLists must follow whatever changes the lists that this member knows, or its role:
// a candidate goes by the log that it has recovered so far, and not by its own (rule 3).
func (c *Core) reviewLists() {
	l := &c.lists
	l.touched = false
	l.inForce = c.listInForce()
	l.pending = nil
	from, recovered := c.log.last()+1, []Entry(nil)
	if c.election.preparing {
		from, recovered = c.election.recovery.from, c.election.recovery.complete()
	}
	for e := range c.effectiveEntries(from, recovered) {
		// After a start, the entries up to the list in force are applied once more.
		if list, ok := e.List(); ok && list.Slot > l.inForce.Slot {
			l.pending = append(l.pending, list)
		}
	}
	c.reviewContacts()
	l.quorum = append(l.quorum[:0], c.majorityOf(l.inForce))
	for _, list := range l.pending {
		l.quorum = append(l.quorum, c.majorityOf(list))
	}
	l.votesInAll = ^votes(0)
	for _, m := range l.quorum {
		l.votesInAll &= m.of
	}
	l.alone = l.quorum.isMetBy(1 << c.cfg.Node)
}

// listInForce returns the last applied list. Before there is one, the founders' list is in
// force, with the stores that were recorded when the cluster formed or replaced since.
func (c *Core) listInForce() MemberList {
	r := &c.membership.record
	if r.List.exists() {
		return r.List
	}
	l := c.cfg.List
	l.Members = slices.Clone(l.Members)
	for i := range l.Members {
		l.Members[i].Store = r.Stores[l.Members[i].Node-1]
	}
	return l
}

// effectiveEntries yields the entries that are not applied yet and will take effect, if the
// log consists of this member's entries below from, followed by recovered.
func (c *Core) effectiveEntries(from Slot, recovered []Entry) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		state := c.state
		for s := c.applied + 1; s < from; s++ {
			if e := c.log.at(s); state.apply(e) && !yield(e) {
				return
			}
		}
		for i := range recovered {
			if e := &recovered[i]; state.apply(e) && !yield(e) {
				return
			}
		}
	}
}

// majorityOf returns what l demands of a quorum. An answer counts only if it comes from the
// very store that l names, and not from another that has or had its number (rule 5).
func (c *Core) majorityOf(l MemberList) majority {
	m := majority{need: c.Quorum(l)}
	for _, member := range l.Members {
		if member.Voter && member.Store == c.contacts.stores[member.Node-1] {
			m.of.add(member.Node)
		}
	}
	return m
}

// applyList puts a chosen list in force, and records that durably (rule 9).
func (c *Core) applyList(l MemberList) {
	r := &c.membership.record
	if l.Slot <= r.List.Slot {
		return
	}
	if l.Slot >= r.Newest.Slot {
		c.contacts.previous = c.contacts.own
		r.setNewest(l)
	}
	r.List = l
	r.State, r.MinBallot = MemberLearner, Ballot{}
	if l.namesVoter(c.cfg.Node, c.cfg.Store) {
		r.State = MemberVoter
	}
	c.writeMembership()
	c.reviewLists()
	if c.role == RoleLeader {
		c.countVotes() // the old list may have held back later entries
	}
}

// offerNewerList offers a snapshot to the members that have not applied the list in force (rule 11).
// They may be needed for a quorum and unable to take part, or to lead, until they have it.
//
// A snapshot with that list is made only now. To make one after every change would slow clients
// down, although the leader nearly always spreads the list through the log.
func (c *Core) offerNewerList() {
	applied := c.membership.record.List.Slot
	for _, n := range c.contacts.nodes {
		if h := &c.membership.peers[n-1]; h.Node != 0 && h.Applied < applied {
			if c.snapshot.current.Slot < applied {
				c.snapshot.neededAt = applied
				return
			}
			c.offer(n, Ballot{})
		}
	}
}

// lostItsVote reports whether a candidate with that commit index has missed the list in force,
// in which it has no vote. It could not lead, and its phase one would only hold up the others.
func (c *Core) lostItsVote(candidate NodeID, commit Slot) bool {
	return commit < c.membership.record.List.Slot && !c.lists.quorum[0].of.has(candidate)
}
