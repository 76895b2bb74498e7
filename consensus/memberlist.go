package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// ClusterID tells a cluster from every other, also from one with the same name and
// addresses. Zero means none.
type ClusterID [16]byte

// Addresses say where a member listens. This package carries them, and never interprets them.
type Addresses struct{ Client, Peer, HTTP, TLS, Wire3 string }

func (a *Addresses) fields() [5]*string {
	return [...]*string{&a.Client, &a.Peer, &a.HTTP, &a.TLS, &a.Wire3}
}

// Member is one line of a member list.
type Member struct {
	Node  NodeID
	Store StoreID
	Voter bool
	// Replacing marks a learner that takes a voter's place. It is promoted ahead of any spare.
	Replacing bool
	Addresses
}

// MemberList says who the members of a cluster are. It is a value: copies share Members,
// which must never be changed in place.
type MemberList struct {
	Cluster ClusterID
	// Generation counts how often the cluster was recovered from the loss of a majority.
	Generation uint32
	// Slot is that of the list's LeaderStart. 0: it is not in the log, but the one that the
	// store was created with.
	Slot    Slot
	Members []Member // by rising Node
}

// Founders returns the list of the voters 1 to n, without stores or addresses.
func Founders(n int) MemberList {
	l := MemberList{Members: make([]Member, n)}
	for i := range l.Members {
		l.Members[i] = Member{Node: NodeID(i + 1), Voter: true}
	}
	return l
}

// Member returns the member with that number, if there is one.
func (l MemberList) Member(n NodeID) (Member, bool) {
	for i := range l.Members {
		if l.Members[i].Node == n {
			return l.Members[i], true
		}
	}
	return Member{}, false
}

// Voters returns how many of the members vote.
func (l MemberList) Voters() int {
	voters := 0
	for i := range l.Members {
		if l.Members[i].Voter {
			voters++
		}
	}
	return voters
}

// Equal reports whether two lists are the same in everything.
func (l MemberList) Equal(o MemberList) bool {
	return l.Cluster == o.Cluster && l.Generation == o.Generation && l.Slot == o.Slot && slices.Equal(l.Members, o.Members)
}

// check returns why no cluster can have these members, or nil. Stores may be missing.
func (l MemberList) check() error {
	var last NodeID
	for i := range l.Members {
		m := &l.Members[i]
		switch {
		case m.Node == 0 || m.Node > MaxMembers:
			return fmt.Errorf("there can be no node %d: members are numbered from 1 to %d", m.Node, MaxMembers)
		case m.Node <= last:
			return fmt.Errorf("node %d is listed twice, or out of order", m.Node)
		case m.Voter && m.Replacing:
			return fmt.Errorf("node %d is a voter, and only a learner can wait to replace one", m.Node)
		}
		last = m.Node
		for _, earlier := range l.Members[:i] {
			if m.Store == earlier.Store && m.Store != (StoreID{}) {
				return fmt.Errorf("store %x already belongs to node %d", m.Store, earlier.Node)
			}
		}
		for _, address := range m.fields() {
			if len(*address) > maxAddressBytes {
				return fmt.Errorf("node %d has an address of %d bytes, and the limit is %d", m.Node, len(*address), maxAddressBytes)
			}
		}
	}
	switch voters := l.Voters(); {
	case voters == 0:
		return errors.New("a cluster needs at least one voter")
	case voters > MaxVoters:
		return fmt.Errorf("%d voters: a cluster has at most %d", voters, MaxVoters)
	case len(l.Members)-voters > MaxLearners:
		return fmt.Errorf("%d learners: a cluster has at most %d", len(l.Members)-voters, MaxLearners)
	}
	return nil
}

const (
	listBytes   = 16 + 4 + 8 + 1       // without members
	memberBytes = 1 + 16 + 1 + 1 + 5*4 // without the text of the addresses
)

// AppendMemberList appends the form that a list has on disk and on the wire:
//
//	cluster 16, generation 4, slot 8, count 1, then for each member
//	node 1, store 16, voter 1, replacing 1, and five times: length 4, address
func AppendMemberList(b []byte, l MemberList) []byte {
	b = append(slices.Grow(b, listBytes+len(l.Members)*memberBytes), l.Cluster[:]...)
	b = binary.BigEndian.AppendUint32(b, l.Generation)
	b = binary.BigEndian.AppendUint64(b, uint64(l.Slot))
	b = append(b, byte(len(l.Members)))
	for i := range l.Members {
		m := &l.Members[i]
		b = append(append(b, byte(m.Node)), m.Store[:]...)
		b = appendBool(appendBool(b, m.Voter), m.Replacing)
		for _, address := range m.fields() {
			b = append(binary.BigEndian.AppendUint32(b, uint32(len(*address))), *address...)
		}
	}
	return b
}

// DecodeMemberList reads what AppendMemberList wrote.
func DecodeMemberList(b []byte) (MemberList, error) {
	d := decoder{b: b}
	l := d.memberList()
	if len(d.b) != 0 {
		d.fail("trailing bytes")
	}
	if d.err != nil {
		return MemberList{}, fmt.Errorf("member list: %w", d.err)
	}
	return l, nil
}

func (d *decoder) memberList() (l MemberList) {
	copy(l.Cluster[:], d.take(len(l.Cluster)))
	l.Generation, l.Slot = d.u32(), Slot(d.u64())
	count := d.u8()
	l.Members = make([]Member, 0, min(count, MaxMembers))
	for range count {
		m := Member{Node: NodeID(d.u8())}
		copy(m.Store[:], d.take(len(m.Store)))
		m.Voter, m.Replacing = d.bool(), d.bool()
		for _, address := range m.fields() {
			*address = string(d.bytes(maxAddressBytes))
		}
		if d.err != nil {
			return MemberList{}
		}
		l.Members = append(l.Members, m)
	}
	if err := l.check(); err != nil {
		d.fail(err.Error())
	}
	return l
}

// names reports whether the list has that store under that number.
func (l MemberList) names(n NodeID, store StoreID) bool {
	m, ok := l.Member(n)
	return ok && m.Store == store
}

// namesVoter reports whether the list has that store under that number, as a voter.
func (l MemberList) namesVoter(n NodeID, store StoreID) bool {
	m, _ := l.Member(n)
	return m.Voter && m.Store == store
}

// exists tells a list from the zero value.
func (l MemberList) exists() bool { return len(l.Members) > 0 }

// PackedList is a list as AppendMemberList writes it, for values that must be comparable.
// The empty string means none.
type PackedList string

// Pack returns the packed form of l.
func (l MemberList) Pack() PackedList {
	if !l.exists() {
		return ""
	}
	return PackedList(AppendMemberList(nil, l))
}

// Unpack returns the list, or the zero value for none. It panics unless p is from Pack, or
// has passed DecodeMemberList.
func (p PackedList) Unpack() MemberList {
	if p == "" {
		return MemberList{}
	}
	l, err := DecodeMemberList([]byte(p))
	if err != nil {
		panic(fmt.Sprintf("BUG: %v", err))
	}
	return l
}

// packedList reads a list, and returns its bytes.
func (d *decoder) packedList() PackedList {
	all := d.b
	d.memberList()
	return PackedList(all[:len(all)-len(d.b)])
}

// optionalList reads what appendOptionalList wrote.
func (d *decoder) optionalList() PackedList {
	if !d.bool() {
		return ""
	}
	return d.packedList()
}

func appendOptionalList(b []byte, p PackedList) []byte { return append(appendBool(b, p != ""), p...) }

// splitList reads the payload of a KindLeaderStartWithList.
func (e *Entry) splitList() (l MemberList, settings []byte, err error) {
	d := decoder{b: e.Payload}
	l = d.memberList()
	if l.Slot != e.Slot {
		d.fail("it names another slot")
	}
	if slices.ContainsFunc(l.Members, func(m Member) bool { return m.Store == StoreID{} }) {
		d.fail("a member has no store")
	}
	if d.err != nil {
		return MemberList{}, nil, fmt.Errorf("member list in slot %d: %w", e.Slot, d.err)
	}
	return l, d.b, nil
}

func (e *Entry) mustSplitList() (MemberList, []byte) {
	l, settings, err := e.splitList()
	if err != nil {
		panic(fmt.Sprintf("BUG: %v", err))
	}
	return l, settings
}

// List returns the member list that e carries, if it has one.
func (e *Entry) List() (MemberList, bool) {
	if e.Kind != KindLeaderStartWithList {
		return MemberList{}, false
	}
	l, _ := e.mustSplitList()
	return l, true
}

// Plain returns the kind and the payload that the state machine is given for e. It knows
// nothing of members.
func (e *Entry) Plain() (Kind, []byte) {
	switch e.Kind {
	case KindReplace:
		return KindCommands, nil
	case KindLeaderStartWithList:
		_, settings := e.mustSplitList()
		return KindLeaderStart, settings
	}
	return e.Kind, e.Payload
}
