package consensus

import "fmt"

// snapshots tracks this member's snapshots. At most one generation, local or downloaded,
// is being written at a time.
type snapshots struct {
	current SnapshotMeta // durable; zero: none
	gen     uint64       // the newest generation used
	grown   uint64       // cost of the entries delivered above the newest
	urgent  bool         // the next is due however little the log has grown
	// neededAt is the slot of a list that another member lacks, and that a snapshot must cover.
	neededAt Slot

	taking bool         // the state machine is still supplying chunks
	meta   SnapshotMeta // of the one being taken or activated
	seq    uint64       // the write that activates meta; 0: none in flight
	stored []uint64     // writes that hold its chunks and are not durable

	paused   bool          // between two chunks
	resumeAt MonotonicTime // end of the pause; 0 until the chunk before it is durable
}

// wantSnapshot begins a snapshot at the last delivered slot if one is due, and reports
// that.
func (c *Core) wantSnapshot() bool {
	s := &c.snapshot
	due := c.cfg.SnapshotBytes != 0 && (s.grown >= c.snapshotDue() || s.urgent && c.applied > s.current.Slot) ||
		s.current.Slot < s.neededAt
	if s.taking || s.seq != 0 || c.download.active() || !due {
		return false
	}
	s.gen++
	s.taking = true
	s.grown, s.urgent = 0, false
	s.meta = SnapshotMeta{Gen: s.gen, Slot: c.applied, LeaderBallot: c.state.leaderBallot, Now: c.state.now}
	s.meta.List = c.membership.record.List.Pack()
	return true
}

// RequestSnapshot makes the next snapshot due now.
func (c *Core) RequestSnapshot() { c.snapshot.urgent = true }

// snapshotDue returns how far the log may grow before the next snapshot. During an
// upload that is as far as possible, or a slow receiver would keep restarting.
func (c *Core) snapshotDue() uint64 {
	due := snapshotGrowth * c.snapshot.current.Bytes
	if !c.standalone {
		due = min(due, c.cfg.Limits.LogBytes)
		if c.uploading() {
			due = c.cfg.Limits.LogBytes
		}
	}
	return max(due, c.cfg.SnapshotBytes)
}

// SnapshotReady reports whether SnapshotChunk may be called: a snapshot is being taken
// and the disk keeps up. That bounds its memory however slow the disk is.
func (c *Core) SnapshotReady() bool {
	s := &c.snapshot
	// The log is cut only once the snapshot is complete, so it must not run away.
	outgrown := s.grown > snapshotGrowth*s.meta.Bytes
	return s.taking && len(s.stored) < maxChunksInFlight && (!s.paused || outgrown)
}

// tickSnapshot starts and ends the pause between two chunks.
func (c *Core) tickSnapshot() {
	switch s := &c.snapshot; {
	case !s.paused || len(s.stored) > 0:
	case s.resumeAt == 0:
		s.resumeAt = c.now + c.cfg.SnapshotPause
	case c.now >= s.resumeAt:
		s.paused, s.resumeAt = false, 0
	}
}

// SnapshotChunk supplies the next chunk, of at most MaxChunk bytes, of the snapshot that
// WantSnapshot requested. The core keeps data. A download may cancel the snapshot:
// SnapshotReady then stays false, and a Restore with Index 0 tells the state machine to
// abandon it. It panics unless SnapshotReady.
func (c *Core) SnapshotChunk(data []byte, last bool) {
	s := &c.snapshot
	if !c.SnapshotReady() || len(data) > MaxChunk {
		panic(fmt.Sprintf("BUG: chunk of %d bytes of a snapshot, ready: %v", len(data), c.SnapshotReady()))
	}
	c.barrier.chunk(Chunk{Gen: s.meta.Gen, Index: s.meta.Chunks, Data: data})
	s.stored = append(s.stored, c.barrier.newest)
	s.meta.Chunks++
	s.meta.Bytes += uint64(len(data))
	s.paused, s.resumeAt = c.cfg.SnapshotPause > 0 && !last, 0
	if last {
		s.taking = false
		c.recordSeen()
		c.barrier.snapshot(s.meta)
		s.activate(s.meta, c.barrier.newest)
	}
}

// activate makes m the current snapshot once write seq is durable.
func (s *snapshots) activate(m SnapshotMeta, seq uint64) { s.meta, s.seq = m, seq }

func (s *snapshots) persisted(seq uint64) {
	s.stored = dropUpTo(s.stored, seq)
	if s.seq != 0 && s.seq <= seq {
		s.current, s.seq = s.meta, 0
	}
}

// dropUpTo removes the numbers up to seq from a sorted list.
func dropUpTo(seqs []uint64, seq uint64) []uint64 {
	n := 0
	for n < len(seqs) && seqs[n] <= seq {
		n++
	}
	return seqs[:copy(seqs, seqs[n:])]
}
