package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Hello identifies a member. It is sent first on each connection, and again when it
// changes: at once, or within helloInterval if only Self's promise or last slot has.
type Hello struct {
	Node           NodeID
	Store          StoreID
	State          MemberState
	Stores         [MaxMembers]StoreID // durably recorded; all zero: none yet
	At             Slot                // of the last replacement in Stores
	Self           LastSeen            // the sender's durable state
	KnownProcesses [MaxMembers]uint64  // the peer processes that its messages are addressed to; 0: none yet
	History        ProcessHistory      // its processes before this one

	// These are as in the sender's MembershipRecord, and zero until it knows of a member list.
	Newest  PackedList
	Applied Slot // of the last list that it has applied
	Done    Slot
}

// helloWithList begins the longer form of a hello. The shorter begins with the sender's number.
const helloWithList = 0x80

// needsLongForm reports whether h says anything for which the shorter form has no room.
func (h *Hello) needsLongForm() bool {
	return h.Newest != "" || [MaxLearners]uint64(h.KnownProcesses[maxFounders:]) != [MaxLearners]uint64{}
}

// AppendHello appends the body of a hello.
func AppendHello(b []byte, h *Hello) []byte {
	members := maxFounders
	if h.needsLongForm() {
		members = MaxMembers
		b = appendOptionalList(append(b, helloWithList), h.Newest)
		b = binary.BigEndian.AppendUint64(b, uint64(h.Applied))
		b = binary.BigEndian.AppendUint64(b, uint64(h.Done))
	}
	b = append(b, byte(h.Node))
	b = append(b, h.Store[:]...)
	b = append(b, byte(h.State))
	b = appendStores(b, h.Stores[:members])
	b = binary.BigEndian.AppendUint64(b, uint64(h.At))
	b = appendSeen(b, &h.Self)
	for _, process := range h.KnownProcesses[:members] {
		b = binary.BigEndian.AppendUint64(b, process)
	}
	return appendHistory(b, &h.History)
}

// DecodeHello reads what AppendHello wrote.
func DecodeHello(b []byte) (Hello, error) {
	var h Hello
	d := decoder{b: b}
	members, long := maxFounders, len(b) > 0 && b[0] == helloWithList
	if long {
		members, d.b = MaxMembers, b[1:]
		h.Newest, h.Applied, h.Done = d.optionalList(), Slot(d.u64()), Slot(d.u64())
	}
	h.Node = NodeID(d.u8())
	copy(h.Store[:], d.take(len(h.Store)))
	h.State = MemberState(d.u8())
	h.Stores = d.stores(members)
	h.At = Slot(d.u64())
	h.Self = d.seen()
	for i := range members {
		h.KnownProcesses[i] = d.u64()
	}
	h.History = d.history()
	switch {
	case d.err != nil || long != h.needsLongForm():
		return Hello{}, fmt.Errorf("hello of %d bytes: unsupported format", len(b))
	case h.Node == 0 || int(h.Node) > members || h.Store == (StoreID{}) || h.Self.Incarnation == 0 ||
		h.State < MemberUnformed || h.State > MemberLearner:
		return Hello{}, errors.New("hello without a valid sender")
	case max(h.Applied, h.Done) > h.Newest.Unpack().Slot:
		return Hello{}, errors.New("hello that reports on a later member list than its newest")
	}
	return h, nil
}

// Hello returns this node's hello, or false until its content is durable: after a crash,
// a member that reported less than before would look like a stale copy.
func (c *Core) Hello() (Hello, bool) {
	h := c.membership.hello
	h.Self = c.durableSelf()
	for i := range h.KnownProcesses {
		h.KnownProcesses[i] = c.membership.namedProcess(NodeID(i + 1))
	}
	return h, h.Node != 0
}

func (c *Core) durableSelf() LastSeen {
	self := c.membership.hello.Self
	self.Promised, self.Last = c.acceptor.promisedDurably, c.barrier.last
	return self
}

// repeatHello tells the other members how far this store has come, so that they can
// recognise an older state of it. They can't take that from other messages: a leader's
// Accepts and commit index run ahead of its disk, so after an honest crash it would look
// like a stale copy for ever.
func (c *Core) repeatHello() {
	m := &c.membership
	if m.hello.Node == 0 || c.now < m.repeatAt {
		return
	}
	if self := c.durableSelf(); self != m.repeated {
		m.changed, m.repeated, m.repeatAt = true, self, c.now+helloInterval
	}
}

// processOf returns the process ID of an incarnation of the sender's store, or 0 if
// there was none. It is unknown if the history does not reach back that far.
func (h *Hello) processOf(incarnation uint64) (process uint64, known bool) {
	ago := h.Self.Incarnation - incarnation
	switch {
	case incarnation == 0 || incarnation > h.Self.Incarnation:
		return 0, true
	case ago == 0:
		return h.Self.Process, true
	case ago <= processHistoryLen:
		return h.History[ago-1], true
	}
	return 0, false
}
