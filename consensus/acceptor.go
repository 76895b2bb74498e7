package consensus

import "fmt"

// acceptor tracks a member's position in the log at the ballot it has promised.
//
// The position k(b) is the largest k such that every slot above the commit
// index up to k is stored at ballot b. It is not "the last slot": a slot that
// holds an older ballot's value has accepted nothing at b.
type acceptor struct {
	promisedIn      uint64       // the write that makes the promise durable
	promisedDurably Ballot       // the highest promise that is durable
	promising       []promisedIn // those that are not

	at      Ballot // the ballot that the slots below refer to
	stored  Slot   // k(at)
	acked   Slot   // acknowledged, perhaps still held by the barrier
	durably Slot   // acknowledged and released by the barrier
}

// promisedIn is a promise and the write that makes it durable.
type promisedIn struct {
	seq    uint64
	ballot Ballot
}

func (a *acceptor) promisesPersisted(seq uint64) {
	n := 0
	for n < len(a.promising) && a.promising[n].seq <= seq {
		a.promisedDurably = a.promising[n].ballot
		n++
	}
	a.promising = a.promising[:copy(a.promising, a.promising[n:])]
}

// durable records an acknowledgement that the barrier has released.
func (a *acceptor) durable(m *Message) {
	if m.Ballot == a.at {
		a.durably = max(a.durably, m.Slot)
	}
}

// position returns k of the promised ballot.
func (c *Core) position() Slot {
	a := &c.acceptor
	if a.at != c.promised {
		a.at, a.stored, a.acked, a.durably = c.promised, 0, 0, 0
	}
	a.stored = max(a.stored, c.commit)
	for a.stored < c.log.last() && c.log.at(a.stored+1).Ballot == c.promised {
		a.stored++
	}
	return a.stored
}

// promise moves the promise up to b.
func (c *Core) promise(b Ballot) {
	if !c.promised.Less(b) {
		panic(fmt.Sprintf("BUG: promise of %v after %v", b, c.promised))
	}
	c.promised = b
	c.seenRound = max(c.seenRound, b.Round)
	c.barrier.promise(b)
	c.acceptor.promisedIn = c.barrier.newest
	c.acceptor.promising = append(c.acceptor.promising, promisedIn{c.barrier.newest, b})
}

// reject answers a message whose ballot is below the promise.
func (c *Core) reject(to NodeID, m *Message) {
	c.send(to, Message{Type: MsgNack, Ballot: m.Ballot, Promised: c.promised, Sent: m.Sent})
}

func (c *Core) onPrepare(from NodeID, m *Message) {
	if m.Ballot.Less(c.promised) {
		c.reject(from, m)
		return
	}
	if m.Slot < c.log.first {
		c.offer(from, m.Ballot)
		return
	}
	if c.promised.Less(m.Ballot) {
		c.promise(m.Ballot)
		c.follow(0)
		c.timers.restart = true
	}
	c.sendPromise(from, m)
}

// sendPromise sends the current log from the requested slot on. Later entries are
// accepted at this ballot or above, so a duplicate Prepare gets the same answer.
func (c *Core) sendPromise(to NodeID, m *Message) {
	last := max(c.log.last(), m.Slot-1)
	for next := m.Slot; ; {
		entries := c.log.slice(next, last, c.cfg.Limits.MessageBytes)
		c.sendAfter(c.barrier.newest, to, Message{
			Type:    MsgPromise,
			Ballot:  m.Ballot,
			Slot:    m.Slot,
			Last:    last,
			Sent:    m.Sent,
			Entries: entries,
		})
		next += Slot(len(entries))
		if next > last {
			return
		}
	}
}

// observeLeader follows the sender of m. If its ballot is superseded, it rejects m and
// returns false.
func (c *Core) observeLeader(from NodeID, m *Message) bool {
	if applied := c.state.leaderBallot; m.Ballot.Less(applied) && c.promised.Less(applied) {
		// A snapshot has come from a member that does not lead. An older leader must not be told
		// that slots are chosen of which it has never heard.
		c.promise(applied)
		c.follow(0)
	}
	if m.Ballot.Less(c.promised) {
		c.reject(from, m)
		return false
	}
	if c.promised.Less(m.Ballot) {
		c.promise(m.Ballot)
	}
	if c.role != RoleFollower || c.leader != from {
		c.follow(from)
	}
	c.timers.heard = true
	return true
}

func (c *Core) onAccept(from NodeID, m *Message) {
	if !c.observeLeader(from, m) {
		return
	}
	c.contacts.addresses.trustLeader() // it gets this member's answers
	for i := range m.Entries {
		if m.Entries[i].Slot > c.log.last()+1 {
			break
		}
		c.acceptFrom(&m.Entries[i])
	}
	if c.lists.touched {
		c.reviewLists()
	}
	c.learnCommit(m.Commit)
	c.requestMissing(from, m)
}

// acceptFrom accepts one entry of the promised ballot. It never truncates the log: a
// delayed Accept says nothing about later slots.
func (c *Core) acceptFrom(e *Entry) {
	if e.Slot < c.log.first {
		return
	}
	if e.Slot <= c.log.last() {
		old := c.log.at(e.Slot)
		if old.Ballot == e.Ballot || e.Slot <= c.commit {
			if old.Origin != e.Origin || old.Stamp != e.Stamp {
				panic(fmt.Sprintf("BUG: slot %d holds the value of %v at %d, and %v sends that of %v at %d",
					e.Slot, old.Origin, old.Stamp, e.Ballot, e.Origin, e.Stamp))
			}
			return
		}
	}
	if e.Kind == KindLeaderStartWithList || e.Slot <= c.log.last() {
		c.lists.touched = true
	}
	c.accept(*e)
}

// accept stores an entry in memory and sends it to the disk.
func (c *Core) accept(e Entry) {
	if e.Slot <= c.log.last() {
		c.pending -= cost(c.log.at(e.Slot))
	}
	c.pending += cost(&e)
	c.log.put(e)
	c.barrier.entry(e)
}

// learnCommit advances the commit index, but only over entries stored at the leader's
// ballot: an older ballot's value need not be the one that was chosen.
func (c *Core) learnCommit(commit Slot) {
	c.commit = max(c.commit, min(commit, c.position()))
}

// requestMissing tells the leader where to resume if entries before m are missing.
func (c *Core) requestMissing(from NodeID, m *Message) {
	if k := c.position(); k < m.Slot {
		c.send(from, Message{Type: MsgNack, Ballot: m.Ballot, Slot: k + 1, Sent: m.Sent})
	}
}

// acknowledge sends the leader one acknowledgement for all newly accepted entries, once
// they are durable. A leader sends it to itself.
func (c *Core) acknowledge() {
	if c.leader == 0 {
		return
	}
	if k := c.position(); k > c.acceptor.acked {
		c.acceptor.acked = k
		c.sendAfter(c.barrier.newest, c.leader, Message{
			Type:    MsgAccepted,
			Learner: c.awaitsMinBallot(),
			Ballot:  c.promised,
			Slot:    k,
		})
	}
}

// reportedPosition normally includes chosen entries that are not durable here yet. If
// too many wait for the disk it omits them, so that the leader's window fills.
func (c *Core) reportedPosition() Slot {
	if c.barrier.written-c.barrier.synced > maxUnsyncedBytes {
		return c.acceptor.durably
	}
	return max(c.commit, c.acceptor.durably)
}

func (c *Core) onHeartbeat(from NodeID, m *Message) {
	if !c.observeLeader(from, m) {
		return
	}
	c.timers.recordLeaderClock(m)
	c.noteProgress(m.Commit)
	c.doubtLeadersAddress()
	c.learnCommit(m.Commit)
	c.sendAfter(c.acceptor.promisedIn, from, Message{
		Type:     MsgHeartbeatResponse,
		Learner:  c.awaitsMinBallot(),
		Ballot:   m.Ballot,
		Promised: c.membership.record.MinBallot,
		Slot:     c.reportedPosition(),
		Sent:     m.Sent,
	})
	c.requestMissing(from, m)
}
