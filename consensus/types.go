package consensus

import "fmt"

// Slot numbers an entry of the replicated log. The first is 1; 0 means none.
type Slot uint64

// NodeID names a member, 1 to MaxMembers. 0 means none.
type NodeID uint8

// Ballot orders the attempts to lead: by round, then by node. The zero ballot
// is below every other and belongs to no node.
type Ballot struct {
	Round uint64
	Node  NodeID
}

// Less reports whether b is below o.
func (b Ballot) Less(o Ballot) bool {
	if b.Round != o.Round {
		return b.Round < o.Round
	}
	return b.Node < o.Node
}

// StoreID is a store's globally unique ID. Zero means none.
type StoreID [16]byte

// MonotonicTime is a reading of one node's monotonic clock in nanoseconds. It includes
// time in suspend. Readings from different processes can't be compared.
type MonotonicTime uint64

// LogTime is the clock for leases, in nanoseconds. It starts at 0 in an empty log,
// advances with the leader's monotonic clock, and never runs faster than real time. See
// docs/internals/CONSENSUS.md.
type LogTime uint64

// Kind says what a value is.
type Kind uint8

const (
	// KindCommands is a batch of commands for the state machine.
	KindCommands Kind = 1
	// KindLeaderStart begins the leader term of its origin ballot. Its payload is the
	// leader's settings.
	KindLeaderStart Kind = 2
	// KindReplace replaces a member's store. The state machine sees it as an empty
	// batch.
	KindReplace Kind = 3
	// KindLeaderStartWithList is a LeaderStart whose payload begins with a member list. The state
	// machine sees it as a KindLeaderStart without that.
	KindLeaderStartWithList Kind = 4
)

// Entry is what a slot holds: a value, and the ballot under which this node
// accepted it.
type Entry struct {
	Slot   Slot
	Ballot Ballot // accepted under
	Origin Ballot // ballot of the leader that made the value; never changes
	Stamp  LogTime
	Kind   Kind
	// Payload is opaque to this package. It must not be changed once an
	// Entry holds it: messages, writes and the log buffer share the bytes. The core of a
	// standalone server lets go of them when the entry is applied.
	Payload []byte
}

// SnapshotMeta describes a snapshot. Except for Gen, it is the same on all nodes for a
// given slot.
type SnapshotMeta struct {
	Gen          uint64  // names the snapshot's chunks on this node's disk; rises
	Slot         Slot    // last slot whose effect is in it
	LeaderBallot Ballot  // ballot of the last effective LeaderStart at Slot
	Now          LogTime // log time at Slot
	Chunks       uint32  // number of chunks, at least 1
	Bytes        uint64  // sum of the chunks' lengths
	// List is the member list in force at Slot, if the log has had one.
	List PackedList
}

// withoutList is how chunks and their requests name a snapshot. Only its offer carries the list.
func (m SnapshotMeta) withoutList() SnapshotMeta {
	m.List = ""
	return m
}

// Chunk is one piece of a snapshot that is being stored.
type Chunk struct {
	Gen   uint64
	Index uint32 // 0-based
	Data  []byte
}

// Write is one durable change. The writes of one node form one order: the
// store makes them durable in the order of Seq, several at once if it likes,
// and what is durable is always a prefix. Fields at their zero value change
// nothing.
type Write struct {
	Seq      uint64 // 1 for the first write of a process, then without gaps
	Promised Ballot // the promise that this node has made; never goes back
	Commit   Slot   // hint: every slot up to here is known to be chosen
	// Membership replaces the stored membership record, which is opaque to the store.
	// Only if Config.Store is set.
	Membership []byte
	// Entries replace what their slots held. Slots rise by one within it,
	// and start at most one above the last slot of the log.
	Entries []Entry
	// Chunk adds to a snapshot that is not active yet.
	Chunk *Chunk
	// Snapshot activates the snapshot with this Gen, whose chunks are all written. It
	// drops the log up to its slot, and the chunks of other generations.
	Snapshot *SnapshotMeta
}

// Recovered is what the store held when the process started.
type Recovered struct {
	Promised Ballot
	Commit   Slot
	// Membership is the last record written, or nil.
	Membership []byte
	// Snapshot is nil where there never was one.
	Snapshot *SnapshotMeta
	// Entries is the log above the snapshot: contiguous, beginning one above
	// Snapshot.Slot (or at 1).
	Entries []Entry
}

// Chosen is an entry that a majority has accepted, handed to the state
// machine once, in the order of slots.
type Chosen struct {
	Slot   Slot
	Origin Ballot
	Stamp  LogTime // by the clock of Origin
	// Now is log time after this entry. It never falls.
	Now     LogTime
	Kind    Kind
	Payload []byte
	// Effective is false for a superseded leader's entry, which only occupies its slot.
	Effective bool
}

// Restore is one chunk of a snapshot that replaces the state machine. Chunks come in
// order, and the old state stays valid until the last.
type Restore struct {
	Meta  SnapshotMeta
	Index uint32
	Data  []byte
}

// Role is what a node is at this moment.
type Role uint8

const (
	RoleFollower Role = iota
	RoleCandidate
	RoleLeader
	RoleLearner
)

// String returns "follower", "candidate", "leader" or "learner".
func (r Role) String() string {
	switch r {
	case RoleFollower:
		return "follower"
	case RoleCandidate:
		return "candidate"
	case RoleLeader:
		return "leader"
	case RoleLearner:
		return "learner"
	}
	return fmt.Sprintf("role %d", uint8(r))
}

// Send is a message for another member.
type Send struct {
	To      NodeID
	Message Message
}

// ChunkRead asks the driver for a stored chunk; the answer comes back through
// Core.ChunkRead.
type ChunkRead struct {
	Gen   uint64
	Index uint32
}

// Output is the work that Core.Take returns. Its slices are valid until the next Take.
type Output struct {
	// Writes must be made durable in order; then Persisted(Seq of the last).
	Writes []Write
	// Sends may be sent at once: the writes that they depend on are durable.
	Sends []Send
	// Restores come before Chosen.
	Restores []Restore
	Chosen   []Chosen
	// Reads come only where there are other members.
	Reads []ChunkRead
	// Hello says that Core.Hello has changed: send it on every connection to
	// another member. Only where Config.Store is set.
	Hello bool
	// Members says that Core.List, Core.Contacts or Core.Retired has changed.
	Members bool
	// Copies are to be turned away: close their connections, with the Copy as the reason.
	Copies []Copy
	// WantSnapshot asks the state machine to begin a snapshot of itself as
	// it is after the last of Chosen, and to hand it over by SnapshotChunk.
	WantSnapshot bool
	// Wake is when Tick must be called even without events; 0 is never.
	Wake MonotonicTime
}
