package consensus

import "fmt"

// membership is this member's part in forming the cluster and in replacing
// stores. It is idle where Config.Store is zero.
type membership struct {
	record          MembershipRecord
	writing         uint64     // the write that makes record durable
	hello           Hello      // as it is on disk; Node 0: not yet
	changed         bool       // hello, or whom it is for, has changed since the last Take
	retired         Retirement // as it is on disk
	replacedMembers votes      // while leading: the members that unapplied entries replace

	repeated LastSeen      // what repeatHello reported last
	repeatAt MonotonicTime // when it may report again

	peers     [MaxMembers]Hello    // the last hello of each member's admitted process
	newcomers [MaxMembers]newcomer // never the admitted process
	copies    []Copy               // found since the last Take
	probation probation            // of this process

	// admittedAt is when this node admitted each member's present process. That process has been up at least since then.
	admittedAt [MaxMembers]MonotonicTime
}

// recoverMembership begins a new incarnation on what the store holds.
func (c *Core) recoverMembership(stored []byte) {
	if c.cfg.Store == (StoreID{}) {
		return
	}
	r := firstRecord(&c.cfg)
	if stored != nil {
		var err error
		if r, err = DecodeMembership(stored); err != nil {
			panic(fmt.Sprintf("BUG: the store returned an invalid membership record: %v", err))
		}
	}
	r.begin(c.cfg.Seed)
	c.membership.record = r
	c.membership.retired = r.Retired
	c.membership.probation.waiting = true
	c.commit = max(c.commit, r.List.Slot) // rule 9
	c.writeMembership()
}

// firstRecord returns what a store knows when it has just been created.
func firstRecord(cfg *Config) MembershipRecord {
	r := MembershipRecord{State: MemberUnformed}
	switch {
	case cfg.List.Slot != 0: // it has joined
		r.State = MemberLearner
		r.setNewest(cfg.List)
	case cfg.List.Cluster != ClusterID{}: // it has nobody to meet: it is the only founder, or was given all stores
		for _, m := range cfg.List.Members {
			r.Stores[m.Node-1] = m.Store
		}
		r.State, r.Stores[cfg.Node-1] = MemberVoter, cfg.Store
		r.setNewest(cfg.List)
	case cfg.Join:
		r.State = MemberLearner
	}
	return r
}

// begin starts a new incarnation with the given process ID.
func (r *MembershipRecord) begin(process uint64) {
	copy(r.History[1:], r.History[:])
	r.History[0] = r.Process
	r.Incarnation++
	r.Process = process
}

func (c *Core) writeMembership() {
	m := &c.membership
	c.barrier.tail().Membership = AppendMembership(nil, &m.record)
	m.writing = c.barrier.newest
}

// membershipPersisted updates the hello once the record is durable.
func (c *Core) membershipPersisted(seq uint64) {
	m := &c.membership
	if m.writing == 0 || m.writing > seq {
		return
	}
	m.writing = 0
	hello := Hello{
		Node:    c.cfg.Node,
		Store:   c.cfg.Store,
		State:   m.record.State,
		Stores:  m.record.Stores,
		At:      m.record.At,
		Self:    LastSeen{Incarnation: m.record.Incarnation, Process: m.record.Process},
		History: m.record.History,
		Newest:  m.record.Newest.Pack(),
		Applied: m.record.List.Slot,
		Done:    m.record.Done,
	}
	done := hello.Done != m.hello.Done
	m.changed = m.changed || hello != m.hello
	c.contacts.changed = c.contacts.changed || m.retired != m.record.Retired
	m.hello, m.retired = hello, m.record.Retired
	if done {
		c.reviewLists() // those that the change has removed are contacts no longer
	}
	c.countApplied()
}

// Membership returns the current record. It is zero if Config.Store is.
func (c *Core) Membership() MembershipRecord { return c.membership.record }

// votes reports whether this store is a voter as far as it knows, and so may campaign (rule 7).
func (c *Core) votes() bool {
	r := &c.membership.record
	return c.cfg.Store == StoreID{} ||
		r.State == MemberVoter && r.Retired == NotRetired && (r.List.exists() || r.Stores[c.cfg.Node-1] == c.cfg.Store)
}
