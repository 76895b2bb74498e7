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
	// MemberLearner replicates but does not vote, as far as it knows.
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
	// Stores are the founders' by NodeID-1, or their replacements. All zero until every founder has
	// been met, and on a store that came in through a member list. Lists do not change them.
	Stores [MaxMembers]StoreID
	// At is the slot of the last replacement that Stores has; 0: none.
	At Slot
	// MinBallot is the highest ballot that another member had promised when this store
	// joined. Only a learner has one; zero: not known yet.
	MinBallot Ballot
	// LastSeen is each member's latest report, by NodeID-1.
	LastSeen [MaxMembers]LastSeen

	// The rest is zero in a cluster that has never had a member list, except for Retired.

	// List is the last list that this member has applied. Its Slot is 0 if there is none.
	List MemberList
	// Newest is the last list that it knows to be chosen: List, or a later one that it was told of.
	Newest MemberList
	// Done is the slot of the last list that it knows a majority of that list to have applied.
	Done Slot
	// SeenStores are the stores that LastSeen is about.
	SeenStores [MaxMembers]StoreID
	Retired    Retirement
}

// hasList reports whether this member knows that its cluster goes by member lists.
func (r *MembershipRecord) hasList() bool { return r.Newest.exists() }

func (r *MembershipRecord) setNewest(l MemberList) {
	if !r.hasList() {
		r.SeenStores = r.Stores
	}
	r.Newest = l
}

// SeenStore returns the store that the LastSeen of number n is about.
func (r *MembershipRecord) SeenStore(n NodeID) StoreID {
	if r.hasList() {
		return r.SeenStores[n-1]
	}
	return r.Stores[n-1]
}

// see keeps what an admitted process says of itself, and reports whether that changes r.
func (r *MembershipRecord) see(h *Hello) bool {
	if r.hasList() {
		r.SeenStores[h.Node-1] = h.Store
	}
	seen := &r.LastSeen[h.Node-1]
	if r.SeenStore(h.Node) != h.Store || *seen == h.Self {
		return false
	}
	*seen = h.Self
	return true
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

// A record is written in the shorter format for as long as that can hold it.
const (
	membershipVersion         = 2
	membershipVersionWithList = 3
)

func (r *MembershipRecord) version() byte {
	if r.hasList() || r.Retired != NotRetired {
		return membershipVersionWithList
	}
	return membershipVersion
}

// AppendMembership appends the stored form of r.
func AppendMembership(b []byte, r *MembershipRecord) []byte {
	b = append(b, r.version())
	members := maxFounders
	if r.version() == membershipVersionWithList {
		members = MaxMembers
		b = appendOptionalList(appendOptionalList(b, r.List.Pack()), r.Newest.Pack())
		b = binary.BigEndian.AppendUint64(b, uint64(r.Done))
		b = append(appendStores(b, r.SeenStores[:]), byte(r.Retired))
	}
	b = append(b, byte(r.State))
	b = binary.BigEndian.AppendUint64(b, r.Incarnation)
	b = binary.BigEndian.AppendUint64(b, r.Process)
	b = appendStores(b, r.Stores[:members])
	b = binary.BigEndian.AppendUint64(b, uint64(r.At))
	b = appendBallot(b, r.MinBallot)
	for i := range members {
		b = appendSeen(b, &r.LastSeen[i])
	}
	return appendHistory(b, &r.History)
}

func appendStores(b []byte, stores []StoreID) []byte {
	for i := range stores {
		b = append(b, stores[i][:]...)
	}
	return b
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

// history reads all that is left.
func (d *decoder) history() (p ProcessHistory) {
	n := 0
	for ; n < len(p) && len(d.b) > 0; n++ {
		p[n] = d.u64()
	}
	if len(d.b) > 0 || n > 0 && p[n-1] == 0 {
		d.fail("invalid history")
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
	var r MembershipRecord
	d := decoder{b: b}
	members, version := maxFounders, d.u8()
	if version == membershipVersionWithList {
		members = MaxMembers
		list, newest := d.optionalList(), d.optionalList()
		if d.err == nil {
			r.List, r.Newest = list.Unpack(), newest.Unpack()
		}
		r.Done, r.SeenStores, r.Retired = Slot(d.u64()), d.stores(members), Retirement(d.u8())
	}
	r.State, r.Incarnation, r.Process = MemberState(d.u8()), d.u64(), d.u64()
	r.Stores, r.At, r.MinBallot = d.stores(members), Slot(d.u64()), d.ballot()
	for i := range members {
		r.LastSeen[i] = d.seen()
	}
	r.History = d.history()
	switch {
	case d.err != nil || version != r.version():
		return MembershipRecord{}, fmt.Errorf("membership record of %d bytes, version %d: unsupported format", len(b), b[:min(1, len(b))])
	case r.State < MemberUnformed || r.State > MemberLearner:
		return MembershipRecord{}, fmt.Errorf("membership record with %v", r.State)
	case r.Retired > Outdated:
		return MembershipRecord{}, fmt.Errorf("membership record with %v", r.Retired)
	}
	return r, nil
}

// stores reads those of the first n members.
func (d *decoder) stores(n int) (stores [MaxMembers]StoreID) {
	for i := range n {
		copy(stores[i][:], d.take(len(stores[i])))
	}
	return stores
}
