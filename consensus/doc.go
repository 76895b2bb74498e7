// Package consensus is the replicated log: Multi-Paxos over opaque payloads, for
// up to five voters and two learners. It is not part of the Go API.
//
// It does no I/O, reads no clock and starts no goroutine. A Core takes events (Step,
// Persisted, Tick, Propose, ...) and returns work (Take): writes, messages and chosen
// entries. The same events and seed give the same work. Start reading at Core;
// docs/internals/CONSENSUS.md has the rules, their reasons, and the proof for log time.
//
// # The protocol
//
// The log is a sequence of slots, in each of which a majority chooses one value. A
// leader has a unique ballot. In phase one, which covers all slots at once, a majority
// promises to accept nothing below that ballot and reports what it has accepted. Those
// values may have been chosen, so the leader proposes again, in each slot, the one with
// the highest ballot. Its LeaderStart and its own proposals follow. In phase two, a
// member that has promised no higher ballot accepts an entry by writing it to disk. An
// entry that a majority has accepted under one ballot is chosen.
//
// A follower acknowledges its position: the slot up to which it has every entry under
// the leader's ballot. If a message leaves a gap, it asks the leader to resend from
// there. This one mechanism covers lost messages, downtime and a fresh disk. Entries
// that are no longer in the leader's memory come as a snapshot, which the receiver
// requests in chunks.
//
// A pre-vote keeps elections rare, and a leader that no majority answers steps down.
// Neither is needed for safety, which depends only on promises and the disk.
//
// The members change through the log: a LeaderStart may carry a member list. Until that
// is applied, "a majority" means one of the old list and one of the new.
// docs/internals/MEMBERSHIP.md has the twelve rules that the comments refer to by number.
//
// # Messages
//
// The barrier (barrier.go) holds each message until the state in the last column is
// durable.
//
//	message             from       to         content                         durable first
//	PreVote             candidate  all        would you promise this ballot?  -
//	PreVoteAnswer       any        candidate  yes or no, and own promise      -
//	Prepare             candidate  all        request for a promise           own promise
//	Promise             voter      candidate  a chunk of accepted entries     promise, entries
//	Accept              leader     follower   entries, commit index           own promise (already is)
//	Accepted            follower   leader     position                        promise, entries
//	Accepted            leader     itself     own vote, never sent            entries
//	Heartbeat           leader     all        commit index, log time          -
//	HeartbeatResponse   follower   leader     position                        promise
//	Nack                any        any        a higher promise                -
//	Nack                follower   leader     the slot to resend from         -
//	SnapshotOffer       any        any        a snapshot in place of the log  the snapshot
//	ChunkRequest        receiver   any        index of a chunk                -
//	Chunk               any        receiver   that chunk                      the snapshot
//	TransferLeadership  leader     follower   start phase one now             -
//	Hello               any        any        store identity (hello.go)       all of it
//
// # Files
//
//	core.go        Config, Core, New, Step, Take
//	types.go       slots, ballots, entries, writes: what the store and the state machine see
//	barrier.go     persist before send
//	logbuffer.go   the part of the log that is in memory
//	acceptor.go    promises, accepting, a follower's position
//	election.go    pre-vote, phase one; recovery.go merges promises
//	               sitout.go says when a voter leaves an election to the others
//	leader.go      proposing, counting votes; stream.go and catchup.go replicate
//	liveness.go    heartbeats, stepping down, preemption; timers.go timestamps events
//	logtime.go     effective entries and log time; apply.go delivers chosen entries
//	snapshot.go    local snapshots; download.go and upload.go transfer them
//	transfer.go    leadership transfer
//	message.go     messages; codec.go and decoder.go encode them
//	limits.go      all limits
//
// # Files about the members
//
//	memberlist.go  a member list and its encoding
//	lists.go       which lists count; quorum.go does the arithmetic
//	change.go      how a leader changes the members
//	contacts.go    whom a member dials and admits; hearsay.go adds what hellos tell
//	               addresschoice.go picks one of the two addresses of a member that moves
//	retirement.go  stores that have left the cluster
//	record.go      what a member keeps on disk about the others; membership.go writes it
//	hello.go       how a process introduces itself; admission.go tells it from a copy
//	probation.go   a new process waits for the others' verdicts
//	forming.go     founders meet; replace.go replaces a store while the log has no list
package consensus
