package consensus

// snapshotDownload is a snapshot being received from another member. The receiver
// requests each chunk, so the sender keeps no state. A download can resume, even from
// another member, since all snapshots of one slot are identical.
type snapshotDownload struct {
	from          NodeID       // 0: inactive
	meta          SnapshotMeta // as the sender has it, with the sender's Gen
	gen           uint64       // the local generation; 0 until the first chunk arrives
	next          uint32       // the chunk that is needed next
	asked         uint32       // the chunk that will be asked for next
	bytes         uint64
	stored        []uint64      // writes that hold its chunks and are not durable
	heardAt       MonotonicTime // when it last made progress
	retryAt       MonotonicTime // when to repeat unanswered requests
	spent         MonotonicTime // when the rate limit has paid for the chunks requested
	rateDoublings int           // see clusterProgress.downloads
}

func (d *snapshotDownload) active() bool { return d.from != 0 }

// askAt returns when the rate limit allows the next request.
func (d *snapshotDownload) askAt() MonotonicTime { return d.spent - min(d.spent, downloadBurst) }

func (d *snapshotDownload) stop() { *d = snapshotDownload{stored: d.stored} }

// sameState reports whether two snapshots are of the same state.
func (m SnapshotMeta) sameState(o SnapshotMeta) bool {
	m.Gen, o.Gen = 0, 0
	return m == o
}

func (c *Core) onSnapshotOffer(from NodeID, m *Message) {
	if v := &c.election; c.role == RoleCandidate && v.preparing && m.Ballot == v.ballot {
		c.follow(0)
	}
	if c.role == RoleLeader || m.Meta.Slot <= c.commit {
		return
	}
	d := &c.download
	if d.active() && (d.from == from && d.meta == m.Meta || d.from != from && !c.downloadStalled()) {
		return
	}
	if d.gen == c.snapshot.gen && d.meta.sameState(m.Meta) {
		d.from, d.meta = from, m.Meta
	} else {
		*d = snapshotDownload{from: from, meta: m.Meta, stored: d.stored, rateDoublings: c.cluster.downloads}
		c.cluster.downloads++
	}
	c.resumeDownload()
}

// downloadStalled reports whether the download has made no progress for an election
// timeout.
func (c *Core) downloadStalled() bool { return c.now-c.download.heardAt >= c.cfg.ElectionTimeout }

// resumeDownload requests chunks again, from the first missing one.
func (c *Core) resumeDownload() {
	d := &c.download
	d.asked = d.next
	d.heardAt = c.now
	d.retryAt = c.now + c.cfg.ElectionTimeout/2
	c.requestChunks()
}

// requestChunks fills the window of outstanding chunks, as far as the rate limit allows.
// The limit applies only while the cluster commits without this member.
func (c *Core) requestChunks() {
	d := &c.download
	for d.asked < d.meta.Chunks && d.asked-d.next+uint32(len(d.stored)) < maxChunksInFlight {
		if c.clusterIsCommitting() {
			if c.now < d.askAt() {
				return
			}
			// A chunk is paid for when it is requested. If it were paid for on arrival, a whole
			// window would be requested at once, and the sender's clients would wait for all of it.
			d.spent = max(d.spent, c.now) + c.timeForChunk()
		}
		c.send(d.from, Message{Type: MsgChunkRequest, Meta: d.meta.withoutList(), Index: d.asked})
		d.asked++
	}
}

// timeForChunk returns how long the download's average chunk takes at its rate limit. The time
// is capped, because a longer pause would look like a stalled download.
func (c *Core) timeForChunk() MonotonicTime {
	d := &c.download
	return min(c.timeFor(d.meta.Bytes/uint64(d.meta.Chunks))>>d.rateDoublings, c.cfg.ElectionTimeout/4)
}

func (c *Core) tickDownload() {
	d := &c.download
	switch {
	case !d.active():
	case d.meta.Slot <= c.commit:
		d.stop()
	case c.now >= d.retryAt && c.downloadStalled():
		d.from = 0
	case c.now >= d.retryAt:
		d.asked = d.next
		d.retryAt = c.now + c.cfg.ElectionTimeout/2
		c.requestChunks()
	default:
		c.requestChunks()
	}
}

func (c *Core) onChunk(from NodeID, m *Message) {
	d := &c.download
	if !d.active() || from != d.from || m.Meta != d.meta.withoutList() || m.Index != d.next {
		return
	}
	d.bytes += uint64(len(m.Data))
	if m.Index+1 == d.meta.Chunks && d.bytes != d.meta.Bytes {
		d.stop() // wrong size: start over with the next offer
		return
	}
	if d.gen == 0 {
		c.snapshot.taking = false // at most one generation is being stored
		c.snapshot.gen++
		d.gen = c.snapshot.gen
	}
	meta := d.meta
	meta.Gen = d.gen
	c.barrier.chunk(Chunk{Gen: d.gen, Index: m.Index, Data: m.Data})
	d.stored = append(d.stored, c.barrier.newest)
	c.restores = append(c.restores, Restore{Meta: meta, Index: m.Index, Data: m.Data})
	d.next++
	d.asked = max(d.asked, d.next) // it may answer an earlier request
	d.heardAt = c.now
	d.retryAt = c.now + c.cfg.ElectionTimeout/2
	if d.next == meta.Chunks {
		c.install(meta)
		return
	}
	c.requestChunks()
}

// install replaces the state machine with a downloaded snapshot. The promise and the
// entries above the snapshot stay.
func (c *Core) install(meta SnapshotMeta) {
	c.download.stop()
	c.barrier.snapshot(meta)
	c.snapshot.activate(meta, c.barrier.newest)
	c.snapshot.grown = 0
	if c.role == RoleCandidate || c.leader != 0 && c.promised.Less(meta.LeaderBallot) {
		c.follow(0) // a leader from before the snapshot must get no acknowledgement of its slots
	}
	for s := c.applied + 1; s <= min(meta.Slot, c.log.last()); s++ {
		c.pending -= cost(c.log.at(s))
	}
	c.log.dropTo(meta.Slot)
	c.state = logState{leaderBallot: meta.LeaderBallot, now: meta.Now}
	c.applied = meta.Slot
	c.commit = max(c.commit, meta.Slot)
	c.applyList(meta.List.Unpack())
	c.reviewLists()
}
