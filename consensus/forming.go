package consensus

// formed reports whether the list of stores has been recorded.
func (r MembershipRecord) formed() bool { return r.Stores != [maxMembers]StoreID{} }

// learnMembership adopts a newer list of stores, which is safe because only chosen
// replacements are recorded. An unformed store that first hears of its cluster this way
// is a replacement, with or without Config.Join.
func (c *Core) learnMembership(h *Hello) {
	r := &c.membership.record
	if h.At <= r.At || h.Stores[c.cfg.Node-1] != c.cfg.Store {
		return
	}
	if r.State == MemberUnformed && !r.formed() {
		r.State = MemberLearner
	}
	for i := range h.Stores {
		c.setMemberStore(NodeID(i+1), h.Stores[i])
	}
	r.At = h.At
	c.writeMembership()
}

// setMemberStore records a member's store, and forgets all about its previous one.
func (c *Core) setMemberStore(n NodeID, store StoreID) {
	m := &c.membership
	if m.record.Stores[n-1] == store {
		return
	}
	m.record.Stores[n-1] = store
	m.record.LastSeen[n-1] = LastSeen{}
	if m.peers[n-1].Store != store {
		m.peers[n-1], m.newcomers[n-1] = Hello{}, newcomer{}
	}
	if c.role == RoleLeader && n != c.cfg.Node {
		c.leadership.followers[n-1] = progress{next: c.log.last() + 1}
	}
}

// tryFormCluster takes the next step in forming the cluster. After a hello from every
// member it records their stores. It becomes a voter once all have recorded the same
// list, or one is already a voter and so has verified that.
func (c *Core) tryFormCluster() {
	m := &c.membership
	if m.record.State != MemberUnformed {
		return
	}
	stores := m.record.Stores
	stores[c.cfg.Node-1] = c.cfg.Store
	met, recorded, formed := 0, 0, false
	for i := range m.peers {
		h := &m.peers[i]
		if h.Node == 0 || h.State == MemberLearner {
			continue
		}
		met++
		if m.record.formed() && h.Stores == m.record.Stores {
			recorded++
			formed = formed || h.State == MemberVoter
		}
		stores[i] = h.Store
	}
	others := len(c.cfg.List.Members) - 1
	switch {
	case !m.record.formed() && met == others && c.storeListsAgree(stores):
		m.record.Stores = stores
	case recorded == others || formed:
		m.record.State = MemberVoter
	default:
		return
	}
	c.writeMembership()
}

// storeListsAgree reports whether no peer has recorded a different list.
func (c *Core) storeListsAgree(stores [maxMembers]StoreID) bool {
	for i := range c.membership.peers {
		if h := &c.membership.peers[i]; h.Stores != ([maxMembers]StoreID{}) && h.Stores != stores {
			return false
		}
	}
	return true
}
