package consensus

import (
	"encoding/binary"
	"fmt"
)

// MemberState says what a store may do in its cluster.
type MemberState uint8

const (
	// MemberUnformed only exchanges hellos.
	MemberUnformed MemberState = iota + 1
	// MemberVoter promises, accepts and leads.
	MemberVoter
	// MemberLearner replicates but does not vote: it replaces a store whose promises it
	// does not know yet.
	MemberLearner
)

// String returns "unformed", "voter" or "learner".
func (s MemberState) String() string {
	switch s {
	case MemberUnformed:
		return "unformed"
	case MemberVoter:
		return "voter"
	case MemberLearner:
		return "learner"
	}
	return fmt.Sprintf("state %d", uint8(s))
}

// MembershipRecord is what a member has durably recorded about its cluster.
type MembershipRecord struct {
	State       MemberState
	Incarnation uint64         // of this process: one more at each start on this store
	Process     uint64         // its random ID
	History     ProcessHistory // those of the incarnations before
	// Stores by NodeID-1. All zero until every member has been met.
	Stores [maxMembers]StoreID
	// At is the slot of the last replacement that Stores has; 0: none.
	At Slot
	// MinBallot is the highest ballot that another member had promised when this store
	// joined. Only a learner has one; zero: not known yet.
	MinBallot Ballot
	// LastSeen is each member's latest report, by NodeID-1.
	LastSeen [maxMembers]LastSeen
	// List is the last list that this member has applied. Its Slot is 0 if there is none.
	List MemberList
}

// ProcessHistory has the process IDs of earlier incarnations, newest first, padded with
// zeros. A restored copy of a store differs from the original in all starts since the
// copy.
type ProcessHistory [processHistoryLen]uint64

// LastSeen is what a member has reported or acknowledged. It never goes back during the
// life of a store.
type LastSeen struct {
	Incarnation uint64
	Process     uint64 // drawn at random by each process
	Promised    Ballot
	Last        Slot // of its log
}

const (
	seenBytes       = 8 + 8 + ballotBytes + 8
	membershipBytes = 1 + 1 + 8 + 8 + maxMembers*16 + 8 + ballotBytes + maxMembers*seenBytes // without the history
)

const membershipVersion = 2

// AppendMembership appends the stored form of r.
func AppendMembership(b []byte, r *MembershipRecord) []byte {
	b = append(b, membershipVersion, byte(r.State))
	b = binary.BigEndian.AppendUint64(b, r.Incarnation)
	b = binary.BigEndian.AppendUint64(b, r.Process)
	for i := range r.Stores {
		b = append(b, r.Stores[i][:]...)
	}
	b = binary.BigEndian.AppendUint64(b, uint64(r.At))
	b = appendBallot(b, r.MinBallot)
	for i := range r.LastSeen {
		b = appendSeen(b, &r.LastSeen[i])
	}
	return appendHistory(b, &r.History)
}

// appendHistory omits the padding and writes no count, so it must come last.
func appendHistory(b []byte, p *ProcessHistory) []byte {
	n := len(p)
	for n > 0 && p[n-1] == 0 {
		n--
	}
	for _, process := range p[:n] {
		b = binary.BigEndian.AppendUint64(b, process)
	}
	return b
}

// fitsHistory reports whether b has before bytes followed by a valid history.
func fitsHistory(b []byte, before int) bool {
	n := len(b) - before
	return n == 0 || n > 0 && n <= 8*processHistoryLen && n%8 == 0 && binary.BigEndian.Uint64(b[len(b)-8:]) != 0
}

func (d *decoder) history() (p ProcessHistory) {
	for i := 0; len(d.b) > 0; i++ {
		p[i] = d.u64()
	}
	return p
}

func appendSeen(b []byte, s *LastSeen) []byte {
	b = binary.BigEndian.AppendUint64(b, s.Incarnation)
	b = binary.BigEndian.AppendUint64(b, s.Process)
	b = appendBallot(b, s.Promised)
	return binary.BigEndian.AppendUint64(b, uint64(s.Last))
}

func (d *decoder) seen() LastSeen {
	return LastSeen{Incarnation: d.u64(), Process: d.u64(), Promised: d.ballot(), Last: Slot(d.u64())}
}

// DecodeMembership reads what AppendMembership wrote.
func DecodeMembership(b []byte) (MembershipRecord, error) {
	if !fitsHistory(b, membershipBytes) || b[0] != membershipVersion {
		return MembershipRecord{}, fmt.Errorf("membership record of %d bytes, version %d: unsupported format", len(b), b[:min(1, len(b))])
	}
	d := decoder{b: b[1:]}
	r := MembershipRecord{State: MemberState(d.u8()), Incarnation: d.u64(), Process: d.u64(), Stores: d.stores(), At: Slot(d.u64()), MinBallot: d.ballot()}
	for i := range r.LastSeen {
		r.LastSeen[i] = d.seen()
	}
	r.History = d.history()
	if r.State < MemberUnformed || r.State > MemberLearner {
		return MembershipRecord{}, fmt.Errorf("membership record with %v", r.State)
	}
	return r, nil
}

func (d *decoder) stores() (stores [maxMembers]StoreID) {
	for i := range stores {
		copy(stores[i][:], d.take(len(stores[i])))
	}
	return stores
}

// membership is this member's part in forming the cluster and in replacing
// stores. It is idle where Config.Store is zero.
type membership struct {
	record          MembershipRecord
	writing         uint64 // the write that makes record durable
	hello           Hello  // as it is on disk; Node 0: not yet
	changed         bool   // hello, or whom it is for, has changed since the last Take
	replacedMembers votes  // while leading: the members that unapplied entries replace

	repeated LastSeen      // what repeatHello reported last
	repeatAt MonotonicTime // when it may report again

	peers     [maxMembers]Hello    // the last hello of each member's admitted process
	newcomers [maxMembers]newcomer // never the admitted process
	copies    []Copy               // found since the last Take
	probation probation            // of this process
}

// recoverMembership begins a new incarnation on what the store holds.
func (c *Core) recoverMembership(stored []byte) {
	if c.cfg.Store == (StoreID{}) {
		return
	}
	r := MembershipRecord{State: MemberUnformed}
	if c.cfg.Join {
		r.State = MemberLearner
	}
	if stored != nil {
		var err error
		if r, err = DecodeMembership(stored); err != nil {
			panic(fmt.Sprintf("BUG: the store returned an invalid membership record: %v", err))
		}
	}
	r.begin(c.cfg.Seed)
	c.membership.record = r
	c.membership.probation.waiting = true
	c.writeMembership()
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
	}
	m.changed = m.changed || hello != m.hello
	m.hello = hello
}

// Membership returns the current record. It is zero if Config.Store is.
func (c *Core) Membership() MembershipRecord { return c.membership.record }

// votes reports whether this node may promise, accept and lead.
func (c *Core) votes() bool {
	m := &c.membership
	return c.cfg.Store == StoreID{} ||
		m.record.State == MemberVoter && m.record.Stores[c.cfg.Node-1] == c.cfg.Store
}

// isLearner reports whether this node follows without counting.
func (c *Core) isLearner() bool {
	return c.cfg.Store != StoreID{} && c.membership.record.State == MemberLearner
}
