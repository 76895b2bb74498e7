package node

import (
	"slices"

	"ticketing/consensus"
)

// health lets each member see the whole cluster. A leader cannot tell from its own traffic
// that two followers do not reach each other, or that an idle follower's disk hangs, so all
// members exchange reports.
type health struct {
	own     report // as of the last check
	checkAt consensus.MonotonicTime

	// overdue is a slot that was chosen at least behindIntervals ago, so a member that lacks it
	// is behind. At markAt, overdue becomes marked, and marked the newest chosen slot.
	overdue, marked consensus.Slot
	markAt          consensus.MonotonicTime
}

// reportExchange is the reports to and from one other member.
type reportExchange struct {
	sent   report
	sendAt consensus.MonotonicTime // when to repeat it

	received report
	arrived  bool                    // in this round
	expires  consensus.MonotonicTime // when received stops counting
	wasUp    bool                    // watchdog.up as of the last round

	rollCallSince consensus.MonotonicTime // since when received.rollCall is set; 0 if it is not
}

// forgetReceived is for a member that has restarted. Its new process can answer before it reports, and would
// be judged by the last report of the old one, which was stopping.
func (x *reportExchange) forgetReceived() { x.arrived, x.expires = false, 0 }

// MemberHealth is what a node knows about a member, from all reports and its own view.
type MemberHealth struct {
	Condition Condition
	// Reaches says by NodeID-1 which members answer it, including itself; it is also true for a
	// number that no member has. It is nil if the member has not reported lately.
	Reaches []bool
	// Shortages are from its own report.
	Shortages Shortages
}

// checkHealth renews this node's report when that is due.
func (n *Node) checkHealth() {
	h := &n.stats.health
	if n.now < h.checkAt {
		return
	}
	if n.now >= h.markAt {
		h.overdue, h.marked = h.marked, n.core.State().Heard
		h.markAt = n.now + behindIntervals*n.cfg.PingInterval
	}
	h.own, h.checkAt = n.ownReport(), n.now+n.cfg.PingInterval/checksPerInterval
}

// exchangeReports notes how long m's report counts, and says whether to send it this node's:
// after each change, and once in a ping interval because messages may be lost.
func (n *Node) exchangeReports(m *member) (send bool) {
	x := &m.watchdog.reports
	switch {
	case x.arrived:
		x.expires = n.now + silentIntervals*n.cfg.PingInterval
	case x.wasUp && !m.watchdog.up:
		x.expires = 0 // it may come back as another process
	}
	x.arrived, x.wasUp = false, m.watchdog.up
	if !x.received.rollCall {
		x.rollCallSince = 0
	} else if x.rollCallSince == 0 {
		x.rollCallSince = n.now
	}
	if x.sent == n.stats.health.own && n.now < x.sendAt {
		return false
	}
	x.sent, x.sendAt = n.stats.health.own, n.now+n.cfg.PingInterval
	return true
}

// reportOf returns another member's report, or nil if there is no current one.
func (n *Node) reportOf(m *member) *report {
	if x := &m.watchdog.reports; m.watchdog.up && n.now < x.expires {
		return &x.received
	}
	return nil
}

// unfit returns why no change of the members may count on a member although it answers, or "".
// The core cannot tell: on an idle log, one whose disk hangs lacks no entry.
func (n *Node) unfit(id consensus.NodeID) string {
	m := n.member(id)
	if m == nil || n.reportOf(m) == nil {
		return ""
	}
	switch c := n.reportOf(m).members[id-1].condition; {
	case c >= DiskHung:
		return "has a failing disk"
	case c == Stopping:
		return "is stopping"
	}
	return ""
}

// ownReport says what this node sees for itself. It passes on nothing that it was told.
func (n *Node) ownReport() (r report) {
	r.redirecting = n.keepsRedirecting()
	r.rollCall = n.ownRollCall()
	if n.cfg.Shortages != nil {
		r.shortages = n.cfg.Shortages()
	}
	self := &r.members[n.cfg.Consensus.Node-1]
	self.reaches, self.condition = true, n.ownCondition()
	for i := range n.others {
		m := &n.others[i]
		r.members[m.id-1].reaches = m.watchdog.up
		if f, leads := n.core.Follower(m.id); leads && m.watchdog.up {
			r.members[m.id-1].condition = n.followerCondition(m, &f)
		}
	}
	return r
}

func (n *Node) ownCondition() Condition {
	if n.cfg.StoreCondition != nil {
		if c := n.cfg.StoreCondition(); c != Healthy {
			return c
		}
	}
	switch st := n.core.State(); {
	case n.drain.begun():
		return Stopping
	case st.Role == consensus.RoleLearner && !n.isSpare(n.cfg.Consensus.Node, st.Applied):
		return Learner
	case n.behind(st.Applied):
		return Behind
	}
	return Healthy
}

// followerCondition is the leader's judgement of a member that answers its pings.
func (n *Node) followerCondition(m *member, f *consensus.Follower) Condition {
	switch {
	case f.Learner && !n.isSpare(m.id, f.Has):
		return Learner
	case !f.Alive || n.behind(f.Has):
		return Behind
	}
	return Healthy
}

// isSpare reports whether a member that has the log up to a slot is a learner that has caught up,
// and takes nobody's place. Nothing is wrong with it.
func (n *Node) isSpare(id consensus.NodeID, has consensus.Slot) bool {
	m, listed := n.list.Member(id)
	return listed && !m.Voter && !m.Replacing && has >= n.list.Slot && !n.behind(has)
}

// behind reports whether a member that has the log up to a slot is behind.
func (n *Node) behind(has consensus.Slot) bool {
	return has < n.stats.health.overdue || has+behindEntries < n.core.State().Heard
}

// clusterHealth combines the current reports.
func (n *Node) clusterHealth() []MemberHealth {
	members := make([]MemberHealth, n.highestNumber())
	add := func(from consensus.NodeID, r *report) {
		reaches := slices.Repeat([]bool{true}, len(members))
		for _, m := range n.list.Members {
			i := m.Node - 1
			reaches[i] = r.members[i].reaches
			members[i].Condition = max(members[i].Condition, r.members[i].condition)
		}
		members[from-1].Reaches = reaches
		members[from-1].Shortages = r.shortages
	}
	add(n.cfg.Consensus.Node, new(n.ownReport()))
	for i := range n.others {
		if r := n.reportOf(&n.others[i]); r != nil && n.others[i].listed {
			add(n.others[i].id, r)
		}
	}
	return members
}
