package consensus

// snapshotUploads is the state for members that download this node's snapshot.
type snapshotUploads struct {
	reads   []read
	askedAt MonotonicTime // when a chunk was last asked for, plus 1; 0: never
}

// read is a chunk that the driver is reading for a member.
type read struct {
	chunk ChunkRead
	to    NodeID
}

// offer offers the snapshot to a member that needs compacted entries. b is the ballot of
// the Prepare that this rejects, if any.
func (c *Core) offer(to NodeID, b Ballot) {
	c.send(to, Message{Type: MsgSnapshotOffer, Ballot: b, Meta: c.snapshot.current})
}

func (c *Core) onChunkRequest(from NodeID, m *Message) {
	s := &c.uploads
	s.askedAt = c.now + 1
	if m.Meta != c.snapshot.current.withoutList() {
		c.offer(from, Ballot{})
		return
	}
	r := read{chunk: ChunkRead{Gen: m.Meta.Gen, Index: m.Index}, to: from}
	for _, have := range s.reads {
		if have == r {
			return
		}
	}
	s.reads = append(s.reads, r)
	c.reads = append(c.reads, r.chunk)
}

// ChunkRead answers a ChunkRead of Output; data is nil if the store has
// dropped that generation since. The core keeps data.
func (c *Core) ChunkRead(r ChunkRead, data []byte) {
	s := &c.uploads
	kept := s.reads[:0]
	for _, have := range s.reads {
		if have.chunk != r {
			kept = append(kept, have)
			continue
		}
		if m := c.snapshot.current.withoutList(); data != nil && m.Gen == r.Gen {
			c.send(have.to, Message{Type: MsgChunk, Meta: m, Index: r.Index, Data: data})
		}
	}
	s.reads = kept
}

// uploading reports whether some member is downloading the current snapshot.
func (c *Core) uploading() bool {
	return c.uploads.askedAt != 0 && c.now-(c.uploads.askedAt-1) < 2*c.cfg.ElectionTimeout
}
