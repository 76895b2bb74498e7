package consensus

import (
	"fmt"
	"math/rand/v2"
)

// Config is fixed for the life of a Core.
type Config struct {
	Node NodeID
	// List is the list that the store was created with. For a founder its Slot is 0, and it is in
	// force until the log has one. For a joiner it is the leader's, and only says whom to dial and
	// admit. A standalone server has one voter, and no Store.
	List MemberList
	// Store is this node's store. Zero disables the membership checks, for a standalone
	// server or for members in one process.
	Store StoreID
	// Join marks a store that replaces another. It is ignored once the store has a
	// membership record.
	Join bool
	// InMemory says that the stores end with their processes (inmemory.go). All members must agree on it.
	// The List of a founder then has the cluster's ID and all stores.
	InMemory bool
	// Start returns the payload of this node's LeaderStart entry in a slot.
	// Nil: there is none.
	Start func(Slot) []byte
	// Heartbeat and ElectionTimeout in nanoseconds; unused by a standalone server.
	Heartbeat       MonotonicTime
	ElectionTimeout MonotonicTime
	// CommitNoticesMax is how many Accepts without entries a follower gets between two heartbeats. Their only
	// news is the commit index, which on a busy log comes with the next entry anyway. 0: no limit.
	CommitNoticesMax int
	// DriftPPM is how far the rate of any member's clock may be from true
	// time, in parts per million. 0: 1000.
	DriftPPM uint32
	// A snapshot is due after SnapshotBytes of applied entries, or four times the last
	// snapshot's size if that is more. 0: only after a change of the members.
	SnapshotBytes uint64
	// SnapshotPause is the time from one chunk of a snapshot being durable to the next
	// being taken, so that a request waits for one chunk at most. 0: no pause.
	SnapshotPause MonotonicTime
	// Limits has its defaults when zero.
	Limits Limits
	// Seed determines the election jitter and serves as the process ID, which exposes
	// copies of a store. Each process needs a fresh one.
	Seed uint64
}

// Core is one member's state machine for the log. It is not safe for concurrent use.
//
// A round is: any number of Step, Persisted and ChunkRead; one Tick; any
// number of Propose and SnapshotChunk; one Take. What depends on the time
// happens in Tick, so an event is never taken to be older than it is.
type Core struct {
	cfg Config
	now MonotonicTime
	rng *rand.Rand
	// standalone says that there can never be another member. That is more than being the only
	// voter, which keeps its log and its timers for those that may join.
	standalone bool

	// What this node has promised and accepted. It may be ahead of the disk: the barrier
	// holds the messages that depend on it.
	promised Ballot
	log      logBuffer
	barrier  durabilityBarrier

	role      Role
	leader    NodeID
	seenRound uint64 // the highest round known to be in use anywhere

	commit  Slot
	applied Slot     // delivered in Chosen, or covered by a snapshot
	state   logState // at applied
	pending uint64   // cost of the entries above applied

	acceptor   acceptor
	timers     timers
	election   election   // while RoleCandidate
	leadership leadership // while RoleLeader
	snapshot   snapshots
	download   snapshotDownload
	uploads    snapshotUploads
	cluster    clusterProgress

	membership membership
	lists      lists
	contacts   contacts
	change     change

	chosen   []Chosen
	sends    []Send // for the next Take
	sent     []Send // returned by the last
	restores []Restore
	restored []Restore // returned by the last Take
	reads    []ChunkRead
	asked    []ChunkRead // returned by the last Take
}

// New returns a Core in the state that the store recovered. The caller restores the
// state machine from the snapshot, if there is one. The first Take delivers the entries
// above it that are known to be chosen.
func New(cfg Config, rec Recovered, now MonotonicTime) *Core {
	if cfg.DriftPPM == 0 {
		cfg.DriftPPM = defaultDriftPPM
	}
	if cfg.Start == nil {
		cfg.Start = func(Slot) []byte { return nil }
	}
	cfg.Limits = cfg.Limits.withDefaults()
	c := &Core{
		cfg:        cfg,
		standalone: len(cfg.List.Members) == 1 && cfg.Store == StoreID{},
		now:        now,
		rng:        rand.New(rand.NewPCG(cfg.Seed, uint64(cfg.Node))),
		promised:   rec.Promised,
	}
	c.acceptor.promisedDurably = rec.Promised
	c.recover(rec)
	c.recoverMembership(rec.Membership)
	c.reviewLists()
	if m := rec.Snapshot; m != nil {
		c.applyList(m.List.Unpack()) // a crash may have come between the snapshot and the record
	}
	c.contacts.changed = false
	if !c.standalone {
		c.timers.heardAt = now
		c.resetElection()
	}
	if c.lists.alone {
		c.Tick(now) // it need not wait for anybody to lead
	}
	return c
}

func (c *Core) recover(rec Recovered) {
	if m := rec.Snapshot; m != nil {
		c.snapshot.current = *m
		c.snapshot.gen = m.Gen
		c.state = logState{leaderBallot: m.LeaderBallot, now: m.Now}
	}
	c.applied = c.snapshot.current.Slot
	c.seenRound = max(rec.Promised.Round, c.state.leaderBallot.Round)
	c.log.first = c.applied + 1
	for i := range rec.Entries {
		e := &rec.Entries[i]
		if e.Slot != c.log.last()+1 {
			panic(fmt.Sprintf("BUG: recovered slot %d after slot %d", e.Slot, c.log.last()))
		}
		c.log.put(*e)
		c.pending += cost(e)
		c.seenRound = max(c.seenRound, e.Ballot.Round)
	}
	c.commit = max(rec.Commit, c.applied)
	c.barrier.hinted = rec.Commit
	c.barrier.last = c.log.last()
	if c.commit > c.log.last() {
		panic(fmt.Sprintf("BUG: recovered commit %d is above the last slot %d", c.commit, c.log.last()))
	}
}

// Step handles a message from another member.
func (c *Core) Step(from NodeID, m *Message) {
	if from == 0 || from > MaxMembers || from == c.cfg.Node {
		panic(fmt.Sprintf("BUG: message of member %d to member %d", from, c.cfg.Node))
	}
	if !c.contacts.set.has(from) || c.stepPing(from, m) || c.onProbation() || !c.acceptsMessage(m) {
		return
	}
	if c.promised.Less(m.Promised) {
		c.learnOf(m.Promised)
	}
	switch m.Type {
	case MsgPreVote:
		c.onPreVote(from, m)
	case MsgPreVoteAnswer:
		c.onPreVoteAnswer(from, m)
	case MsgPrepare:
		c.onPrepare(from, m)
	case MsgPromise:
		c.onPromise(from, m)
	case MsgAccept:
		c.onAccept(from, m)
	case MsgAccepted:
		c.onAccepted(from, m)
	case MsgHeartbeat:
		c.onHeartbeat(from, m)
	case MsgHeartbeatResponse:
		c.onHeartbeatResponse(from, m)
	case MsgNack:
		c.onNack(from, m)
	case MsgSnapshotOffer:
		c.onSnapshotOffer(from, m)
	case MsgChunkRequest:
		c.onChunkRequest(from, m)
	case MsgChunk:
		c.onChunk(from, m)
	case MsgTransferLeadership:
		c.onTransferLeadership(from, m)
	default:
		panic(fmt.Sprintf("BUG: message of unknown type %d", m.Type))
	}
}

// acceptsMessage reports whether this member's state lets it handle m. A listed store
// promises and accepts even as a learner, since it may not know yet that it votes (rule 6).
func (c *Core) acceptsMessage(m *Message) bool {
	if c.votes() || c.membership.record.hasList() && !c.awaitsMinBallot() {
		return true
	}
	switch m.Type {
	case MsgAccept, MsgHeartbeat, MsgSnapshotOffer, MsgChunkRequest, MsgChunk:
		return c.awaitsMinBallot() && c.membership.record.formed()
	}
	return false
}

// Persisted records that the write seq and all before it are durable.
func (c *Core) Persisted(seq uint64) {
	for _, h := range c.barrier.persisted(seq) {
		c.release(h.send)
	}
	c.acceptor.promisesPersisted(seq)
	c.membershipPersisted(seq)
	c.snapshot.persisted(seq)
	c.download.stored = dropUpTo(c.download.stored, seq)
}

// Take fills out with the pending work.
func (c *Core) Take(out *Output) {
	c.acknowledge()
	c.deliverChosen()
	c.stream()
	c.compactMemory()
	out.Chosen = c.chosen
	out.WantSnapshot = c.wantSnapshot()
	out.Writes = c.barrier.take(c.commit, c.log.last(), c.now)
	out.Hello, c.membership.changed = c.membership.changed, false
	out.Copies, c.membership.copies = c.membership.copies, nil
	out.Wake = c.wake()
	if at := c.snapshot.resumeAt; at != 0 && (out.Wake == 0 || at < out.Wake) {
		out.Wake = at
	}
	if c.standalone {
		out.Sends, out.Restores, out.Reads = nil, nil, nil
		return
	}
	out.Members = c.takeContactsChanged()
	out.Sends = swapBuffers(&c.sends, &c.sent)
	out.Restores = swapBuffers(&c.restores, &c.restored)
	out.Reads = swapBuffers(&c.reads, &c.asked)
}

// swapBuffers returns the contents of open, and reuses the previously returned buffer.
func swapBuffers[T any](open, given *[]T) []T {
	clear(*given)
	*open, *given = (*given)[:0], *open
	return *given
}

// send queues a message for the next Take.
func (c *Core) send(to NodeID, m Message) {
	c.sends = append(c.sends, Send{To: to, Message: m})
}

// broadcast sends a message to every other member.
func (c *Core) broadcast(m Message) {
	for _, n := range c.contacts.nodes {
		c.send(n, m)
	}
}

// sendAfter queues a message once the write numbered need is durable.
func (c *Core) sendAfter(need uint64, to NodeID, m Message) {
	s := Send{To: to, Message: m}
	if need <= c.barrier.durable {
		c.release(s)
		return
	}
	c.barrier.hold(need, s)
}

// release sends a message whose write is durable.
func (c *Core) release(s Send) {
	if s.Message.Type == MsgAccepted {
		c.acceptor.durable(&s.Message)
	}
	if s.To == c.cfg.Node {
		c.onAccepted(s.To, &s.Message)
		return
	}
	if c.contacts.set.has(s.To) {
		c.sends = append(c.sends, s)
	}
}

// State is a summary of a Core.
type State struct {
	Role         Role
	Ballot       Ballot // promised
	Leader       NodeID // 0: none known
	Commit       Slot
	Heard        Slot // the highest commit index announced by a leader; at least Commit
	Applied      Slot // last slot delivered in Chosen or covered by a snapshot
	Last         Slot
	LeaderBallot Ballot
	Now          LogTime // log time at Applied
}

// State returns the current summary.
func (c *Core) State() State {
	role := c.role
	if !c.votes() {
		role = RoleLearner
	}
	return State{
		Role:         role,
		Ballot:       c.promised,
		Leader:       c.leader,
		Commit:       c.commit,
		Heard:        max(c.commit, c.cluster.commit),
		Applied:      c.applied,
		Last:         c.log.last(),
		LeaderBallot: c.state.leaderBallot,
		Now:          c.state.now,
	}
}

// Follower is what a leader knows of another member.
type Follower struct {
	Alive   bool // it has answered a heartbeat within an election timeout
	Learner bool
	Has     Slot // its last reported position; 0: none yet
	// CaughtUp says that its disk lacks at most the entries that may be in flight.
	CaughtUp bool
}

// Follower returns the leader's view of another member, or false on any other node.
func (c *Core) Follower(n NodeID) (Follower, bool) {
	if c.role != RoleLeader || !c.contacts.set.has(n) {
		return Follower{}, false
	}
	f := &c.leadership.followers[n-1]
	return Follower{
		Alive:    c.alive(f),
		Learner:  f.learner || !c.lists.quorum[0].of.has(n),
		Has:      f.has,
		CaughtUp: c.hasCaughtUp(n),
	}, true
}
