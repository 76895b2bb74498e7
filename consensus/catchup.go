package consensus

// Catching up is rate-limited, because it competes with clients for disks and
// processors. The limit is lifted while nothing can be chosen without the lagging
// member.

// catchUpLimiter is a token bucket for the log sent to a member that is far behind.
type catchUpLimiter struct {
	credit uint64        // bytes that may be sent now
	at     MonotonicTime // the last refill; 0: the member is not far behind
	grown  uint64        // leadership.grown at that time
}

// rateLimited reports whether the limit applies to a follower.
func (c *Core) rateLimited(n NodeID, f *progress) bool {
	if f.next+farBehind < c.log.last() && c.hasQuorumWithout(n) {
		return true
	}
	f.limiter = catchUpLimiter{}
	return false
}

// hasQuorumWithout reports whether the other members have a live, nearly up-to-date
// quorum.
func (c *Core) hasQuorumWithout(without NodeID) bool {
	var v votes
	v.add(c.cfg.Node)
	for _, n := range c.contacts.nodes {
		if f := &c.leadership.followers[n-1]; n != without && c.counts(n) && c.alive(f) && f.match+farBehind >= c.log.last() {
			v.add(n)
		}
	}
	return c.lists.quorum.isMetBy(v)
}

// sendPiece sends a follower that is far behind the next piece of the log.
func (c *Core) sendPiece(to NodeID, f *progress) {
	before := f.bytes
	c.sendAccept(to, f, c.ownSlice(f.next, c.piece()))
	f.limiter.credit -= min(f.limiter.credit, f.bytes-before)
}

// maySendPiece reports whether there is credit for a piece. If not, it schedules a
// wake-up.
func (c *Core) maySendPiece(p *catchUpLimiter) bool {
	c.refill(p)
	piece := c.piece()
	if p.credit >= piece {
		return true
	}
	at := c.now + c.timeFor(piece-p.credit)
	if c.leadership.nextPieceAt == 0 || at < c.leadership.nextPieceAt {
		c.leadership.nextPieceAt = at
	}
	return false
}

// refill adds credit for the elapsed time, up to a small burst, and for twice the log's
// growth, so that a member catches up under any load.
func (c *Core) refill(p *catchUpLimiter) {
	if p.at == 0 {
		*p = catchUpLimiter{at: c.now, grown: c.leadership.grown}
	}
	rate := c.cfg.Limits.CatchUpRate
	if saved := 2 * rate / minPiecesPerSecond; p.credit < saved {
		p.credit = min(saved, p.credit+uint64(min(c.now-p.at, oneSecond))*rate/uint64(oneSecond))
	}
	p.credit = min(p.credit+2*(c.leadership.grown-p.grown), maxStreamBytes)
	p.at, p.grown = c.now, c.leadership.grown
}

// clusterProgress is what a follower knows of the others' progress.
type clusterProgress struct {
	commit Slot          // announced by a leader
	at     MonotonicTime // when that rose last, plus 1; 0: never
	// downloads counts the snapshot downloads started since this member was last nearly
	// up to date. Each runs at twice the rate of the previous one, which the log
	// outgrew.
	downloads int
}

func (c *Core) noteProgress(commit Slot) {
	p := &c.cluster
	if commit > p.commit {
		p.commit, p.at = commit, c.now+1
	}
	if c.commit+farBehind >= commit {
		p.downloads = 0
	}
}

// CaughtUp reports whether this member has applied the current leader's first entry, and
// all that the leader's heartbeats have announced as chosen. It takes at least one
// heartbeat, or on the leader a majority's confirmation.
func (c *Core) CaughtUp() bool {
	if c.state.leaderBallot != c.promised {
		return false
	}
	return c.Leading() || c.role == RoleFollower && c.leader != 0 && c.timers.leaderClock.ballot == c.promised && c.applied >= c.cluster.commit
}

// clusterIsCommitting reports whether entries were recently chosen without this member.
func (c *Core) clusterIsCommitting() bool {
	p := &c.cluster
	return p.at != 0 && c.now-(p.at-1) < c.cfg.ElectionTimeout
}

// piece returns how many bytes are sent at a time, unless one entry is larger.
func (c *Core) piece() uint64 {
	l := &c.cfg.Limits
	return min(maxPieceBytes, l.MessageBytes, l.CatchUpRate/minPiecesPerSecond+1)
}

// timeFor returns how long bytes take at the catch-up rate.
func (c *Core) timeFor(bytes uint64) MonotonicTime {
	return MonotonicTime(bytes*uint64(oneSecond)/c.cfg.Limits.CatchUpRate) + 1
}
