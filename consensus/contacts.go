package consensus

import "slices"

// contacts are the members that this one talks to: one store for each number. Being a contact
// gives no vote, so these may come from lists that are only pending, or only heard of (rule 12).
type contacts struct {
	own     MemberList // what Core.List returns
	members []Member   // what Core.Contacts returns
	changed bool       // one of the two, or Core.Retired, since the last Take

	nodes  []NodeID            // of members
	set    votes               // the same
	stores [MaxMembers]StoreID // by NodeID-1, with this member's own; zero: none, or not known yet

	// previous was in force before the last change. Those that it removed stay contacts until the
	// change is done, and so learn of both.
	previous MemberList
	// discovered are the pending lists that phase one has found. They outlast the attempt, which
	// may time out before their members are connected (rule 3).
	discovered []MemberList
	introduced introduction
	addresses  addressChoice
}

// introduction is what a process has said that this member does not dial yet. It is not
// recorded, since that process may run on a copy.
type introduction struct {
	MemberList
	done      Slot // its Hello.Done
	elections int  // that have begun since
}

// List returns the list in force, with the stores as far as they are known. A store that has
// joined, and is still applying what came before that, returns the newest list that it knows.
func (c *Core) List() MemberList { return c.contacts.own }

// ClusterID returns the ID in List. A cluster that still has its founders' list has none there, so this is
// then the ID that its first change will record. It is zero until the founding is complete.
func (c *Core) ClusterID() ClusterID {
	if r := &c.membership.record; c.List().Cluster == (ClusterID{}) && r.formed() {
		return clusterOf(r.Stores)
	}
	return c.List().Cluster
}

// Contacts returns the other members that are to be dialled and admitted now, by rising number.
// The caller must not change the slice.
func (c *Core) Contacts() []Member { return c.contacts.members }

// directory has at most one member for each number, by NodeID-1.
type directory [MaxMembers]Member

// add enters the members of a list that is later than all before it. It gives a number to
// another store only if displace is set.
func (d *directory) add(l MemberList, displace bool) {
	for _, m := range l.Members {
		if have := &d[m.Node-1]; displace || have.Node == 0 || have.Store == m.Store {
			*have = m
		}
	}
}

// reviewContacts is the part of reviewLists that derives the contacts.
func (c *Core) reviewContacts() {
	k, r := &c.contacts, &c.membership.record
	own := c.lists.inForce
	if r.hasList() && !own.names(c.cfg.Node, c.cfg.Store) {
		own = r.Newest
	}
	if c.leader != 0 {
		k.discovered, k.introduced = nil, introduction{}
	} else if c.election.preparing && len(c.lists.pending) > 0 {
		k.discovered = c.lists.pending
	}
	var d directory
	if r.Retired == NotRetired {
		d = k.addresses.pick(c.directoriesFrom(own))
	}
	d[c.cfg.Node-1] = Member{Store: c.cfg.Store}

	var members []Member
	before := k.set
	k.nodes, k.set = nil, 0
	for i, m := range d {
		n := NodeID(i + 1)
		if m.Node != 0 {
			members, k.nodes = append(members, m), append(k.nodes, n)
			k.set.add(n)
		}
		if k.stores[i] != m.Store || before.has(n) && m.Node == 0 {
			k.stores[i] = m.Store
			c.forgetOtherStore(n)
		}
	}
	if !own.Equal(k.own) || !slices.Equal(members, k.members) {
		k.own, k.members, k.changed = own, members, true
	}
}

// directoriesFrom adds to own the members of all other lists that matter: in chosen without the
// pending lists, and in d with them.
//
// A store keeps its number against a later list until a later change is done. Up to then this
// member may need its promise (rule 10), and afterwards it can get a snapshot instead.
func (c *Core) directoriesFrom(own MemberList) (chosen, d directory) {
	k, r := &c.contacts, &c.membership.record
	if c.membership.hello.Done < own.Slot {
		d.add(k.previous, true)
	}
	d.add(own, true)
	d.add(r.Newest, r.Done > own.Slot)
	latest := r.Newest.Slot
	if k.introduced.Slot > latest {
		d.add(k.introduced.MemberList, k.introduced.done > own.Slot)
		latest = k.introduced.Slot
	}
	chosen = d
	for _, l := range slices.Concat(k.discovered, c.lists.pending) {
		if l.Slot > latest {
			d.add(l, false)
		}
	}
	return chosen, d
}

// forgetOtherStore drops all that is known of number n, unless it is about the store that has
// the number now. No vote may pass from one store to the next (rule 5).
func (c *Core) forgetOtherStore(n NodeID) {
	m := &c.membership
	if n == c.cfg.Node {
		return
	}
	if m.peers[n-1].Store != c.contacts.stores[n-1] || !c.contacts.set.has(n) {
		m.peers[n-1], m.newcomers[n-1] = Hello{}, newcomer{}
	}
	if m.record.hasList() {
		m.probation.rejected.remove(n)
	}
	m.probation.laterGeneration.remove(n)
	c.election.votes.remove(n)
	c.election.recovery.voters[n] = voter{}
	if c.role == RoleLeader {
		c.leadership.followers[n-1] = progress{next: c.log.last() + 1}
	}
}

// takeContactsChanged reports whether Output.Members is due. It then
// drops the messages of this round for those that are no contacts any more.
func (c *Core) takeContactsChanged() bool {
	k := &c.contacts
	if !k.changed {
		return false
	}
	k.changed = false
	c.sends = slices.DeleteFunc(c.sends, func(s Send) bool { return !k.set.has(s.To) })
	return true
}
