package consensus

// progress is a leader's replication state for one member. Old and new slots alike are
// sent as ordinary Accepts.
type progress struct {
	match      Slot             // every slot up to here is chosen, or durably accepted at the leader's ballot
	has        Slot             // its last reported position; a crash can lower it
	next       Slot             // the next to send
	durable    Slot             // up to here its log has been on its disk
	learner    bool             // its acknowledgements are not votes
	commit     Slot             // the commit index last sent to it
	notices    int              // Accepts without entries since the last heartbeat
	ackedAt    MonotonicTime    // send time of the last heartbeat that it answered, plus 1; 0: none
	advancedAt MonotonicTime    // when match last rose with largeInflightBytes in flight, plus 1; 0: never
	rewound    MonotonicTime    // Nacks for messages sent before this are stale
	inflight   []inflightAccept // sent and not acknowledged
	bytes      uint64           // cost of inflight
	limiter    catchUpLimiter   // while it is far behind
}

// inflightAccept is an Accept that is not acknowledged yet.
type inflightAccept struct {
	last  Slot
	bytes uint64
}

// heard records the answer to a message that was sent at sent.
func (f *progress) heard(sent MonotonicTime) { f.ackedAt = max(f.ackedAt, sent+1) }

func (f *progress) accepted(upTo Slot) {
	f.match = max(f.match, upTo)
	f.has = upTo
	f.next = max(f.next, upTo+1)
	n := 0
	for n < len(f.inflight) && f.inflight[n].last <= upTo {
		f.bytes -= f.inflight[n].bytes
		n++
	}
	f.inflight = f.inflight[:copy(f.inflight, f.inflight[n:])]
}

// rewind restarts the stream at slot next. That may be below match: a crash can lose
// entries that the member knew to be chosen but had not synced.
func (f *progress) rewind(next Slot, now MonotonicTime) {
	f.next = next
	f.has = next - 1
	f.rewound = now
	f.inflight = f.inflight[:0]
	f.bytes = 0
}

func (f *progress) full() bool {
	return len(f.inflight) >= maxStreamMessages || f.bytes >= maxStreamBytes
}

// alive reports whether the member has answered recently.
func (c *Core) alive(f *progress) bool {
	return f.ackedAt != 0 && c.now-(f.ackedAt-1) < c.cfg.ElectionTimeout
}

// stream sends each follower what it has not been sent.
func (c *Core) stream() {
	if c.role != RoleLeader {
		return
	}
	c.leadership.nextPieceAt = 0
	var shared []Entry // followers mostly need the same
	for _, to := range c.contacts.nodes {
		f := &c.leadership.followers[to-1]
		if !c.alive(f) || f.next < c.log.first {
			continue
		}
		for f.next <= c.log.last() && !f.full() {
			if c.rateLimited(to, f) {
				if !c.maySendPiece(&f.limiter) {
					break
				}
				c.sendPiece(to, f)
				continue
			}
			if len(shared) == 0 || shared[0].Slot != f.next {
				shared = c.ownSlice(f.next, c.cfg.Limits.MessageBytes)
			}
			c.sendAccept(to, f, shared)
		}
		if f.commit < c.commit && len(f.inflight) == 0 {
			c.sendCommitNotice(to, f)
		}
	}
}

// sendCommitNotice tells a follower the commit index, or leaves that to the next entry or heartbeat. No
// client waits for a follower to apply an entry, and each message wakes the follower up.
func (c *Core) sendCommitNotice(to NodeID, f *progress) {
	if most := c.cfg.CommitNoticesMax; most == 0 || f.notices < most {
		f.notices++
		c.sendAccept(to, f, nil)
	}
}

// ownSlice copies up to limit bytes of entries from slot from on, relabelled with the
// leader's ballot. That is safe for old slots, whose values are chosen or were
// recovered.
func (c *Core) ownSlice(from Slot, limit uint64) []Entry {
	entries := c.log.slice(from, c.log.last(), limit)
	for i := range entries {
		entries[i].Ballot = c.promised
	}
	return entries
}

func (c *Core) sendAccept(to NodeID, f *progress, entries []Entry) {
	c.send(to, Message{
		Type:    MsgAccept,
		Ballot:  c.promised,
		Slot:    f.next - 1,
		Commit:  c.commit,
		Sent:    c.now,
		Entries: entries,
	})
	f.commit = c.commit
	if len(entries) == 0 {
		return
	}
	var bytes uint64
	for i := range entries {
		bytes += cost(&entries[i])
	}
	f.next += Slot(len(entries))
	f.bytes += bytes
	f.inflight = append(f.inflight, inflightAccept{last: f.next - 1, bytes: bytes})
}

// onNack rewinds the stream if the follower reports missing entries. Step has already
// handled a higher promise.
func (c *Core) onNack(from NodeID, m *Message) {
	if c.role != RoleLeader || m.Ballot != c.promised || m.Slot == 0 {
		return
	}
	f := &c.leadership.followers[from-1]
	if m.Sent < f.rewound || m.Slot >= f.next {
		return
	}
	f.rewind(m.Slot, c.now)
	if f.next < c.log.first {
		c.offer(from, Ballot{})
	}
}
