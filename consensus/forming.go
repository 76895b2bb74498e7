package consensus

// formed reports whether the list of stores has been recorded.
func (r *MembershipRecord) formed() bool { return r.Stores != [MaxMembers]StoreID{} }

// goesByStores reports whether Stores says who the members are. That ends when a member list is
// applied, and never begins for a store that came in through one.
func (r *MembershipRecord) goesByStores() bool {
	return !r.List.exists() && (!r.hasList() || r.formed())
}

// learnMembership adopts a newer list of stores, which is safe because only chosen
// replacements are recorded. An unformed store that first hears of its cluster this way
// is a replacement, with or without Config.Join.
func (c *Core) learnMembership(h *Hello) {
	r := &c.membership.record
	if h.At <= r.At || h.Stores[c.cfg.Node-1] != c.cfg.Store || !r.goesByStores() {
		return
	}
	if r.State == MemberUnformed && !r.formed() {
		r.State = MemberLearner
	}
	for i := range h.Stores {
		r.setStore(NodeID(i+1), h.Stores[i])
	}
	r.At = h.At
	c.writeMembership()
	c.reviewLists()
}

// setStore records a member's store, and forgets what its previous one has reported.
func (r *MembershipRecord) setStore(n NodeID, store StoreID) {
	if r.Stores[n-1] != store && !r.hasList() {
		r.LastSeen[n-1] = LastSeen{}
	}
	r.Stores[n-1] = store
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
	c.reviewLists()
}

// storeListsAgree reports whether no peer has recorded a different list.
func (c *Core) storeListsAgree(stores [MaxMembers]StoreID) bool {
	for i := range c.membership.peers {
		if h := &c.membership.peers[i]; h.Stores != ([MaxMembers]StoreID{}) && h.Stores != stores {
			return false
		}
	}
	return true
}
