package memorycluster

import (
	"cmp"
	"fmt"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/proto/peer"
)

// Membership is what a replica is started with.
type Membership struct {
	Node  consensus.NodeID
	Store consensus.StoreID
	List  consensus.MemberList
	// Founding is zero unless List is a first list. Nobody else can write the first entry, and a seed from a later
	// clock would use up the room that the waiting period gives to clocks that are wrong.
	Founding peer.Safeguards
}

// Configure sets all in cfg that depends on the membership.
func (m *Membership) Configure(cfg *node.Config) {
	c, s := &cfg.Consensus, &cfg.Settings
	c.InMemory, c.Node, c.Store, c.List = true, m.Node, m.Store, m.List
	s.GrantAfter, s.TokenSeed, s.RaiseTokens = lock.Time(m.Founding.WaitingPeriod), m.Founding.TokenFloor, false
	cfg.Upgrade.From = max(cfg.Upgrade.From, m.Founding.Rules)
}

// member is a process's time in one cluster.
type member struct {
	Membership
	entered instant
	started bool   // the driver has been told to start the replica
	leaving string // why the driver has been told to end it

	// These are what the replica has said last.
	list      consensus.MemberList
	hasLeader bool
	ledAt     instant // when it last had a leader; 0: never
	votes     bool
	retired   bool

	// leavesAt is set once this member and those that answer are a majority, but have neither a leader nor the votes
	// for one. It is cleared when they have either.
	leavesAt instant
	// hearsTooFew says that they are no majority at the moment, so that it does not leave.
	hearsTooFew bool
}

// losses are the clusters that a process has given up after they had had a leader.
type losses struct {
	count uint64
	why   string  // the latest
	at    instant // likewise
}

func (p *Process) enter(now instant, m Membership) {
	m.Node, m.Store = p.node(), p.store
	p.member = &member{Membership: m, entered: now, list: m.List}
	p.survey.restart()
}

// Left makes an applicant of a member whose replica has ended. Only now does it get a new store (rule 1), so
// no two stores of one machine ever exist at the same time.
func (p *Process) Left(now instant) {
	if m := p.member; m.ledAt != 0 && !m.retired {
		p.losses = losses{p.losses.count + 1, m.leaving, now}
	}
	p.member, p.store = nil, p.cfg.NewID()
	p.applicant.dialled, p.applicant.turnsFrom = false, 0
	p.survey.restart()
}

// observe reads the replica, if one is running.
func (p *Process) observe(now instant, n *node.Node) {
	if n == nil {
		return
	}
	m, state := p.member, n.Consensus()
	if state.Leader != 0 && !m.hasLeader {
		p.survey.restart()
	}
	m.list, m.hasLeader, m.retired = n.List(), state.Leader != 0, n.Retired() != consensus.NotRetired
	if m.hasLeader {
		m.ledAt, m.leavesAt = now, 0
	}
	if !m.votes && state.Role != consensus.RoleLearner {
		record := n.Membership()
		m.votes = record.Done >= record.List.Slot
	}
	p.past.observe(now, n)
}

// reasonToLeave returns why this member must give its cluster up, or "" (rules 4 and 8).
func (p *Process) reasonToLeave(now instant) string {
	m := p.member
	switch {
	case m.retired:
		return "another process has taken this member's place"
	case m.hasLeader:
		return ""
	case m.Membership.List.Slot == 0 && m.ledAt == 0 && now >= m.entered+p.limits.election:
		return "the founders have not elected a leader"
	}
	c, all := p.countAnswers(now), len(p.cfg.Plan.Machines)
	m.hearsTooFew = c.answering < p.majority()
	switch {
	case c.strangers >= p.majority():
		return fmt.Sprintf("%d of the %d machines had restarted or left the cluster", c.strangers, all)
	case c.answering == all && c.voters < p.majority():
		return fmt.Sprintf("only %d of the %d machines still had their votes", c.voters, all)
	case c.anyLeader, c.voters >= p.majority():
		// Questions get through a network on which elections fail. A new cluster would not elect a leader there either,
		// and would begin with a waiting period once the network has recovered.
		m.leavesAt = 0
		return ""
	case m.hearsTooFew:
		// Silence does not start the wait again, or a network that loses an answer now and then would never let it end.
		// But when a partition heals, there must be time for the election that saves the locks.
		if m.leavesAt != 0 {
			m.leavesAt = max(m.leavesAt, now+p.limits.leaderless)
		}
		return ""
	}
	// The silent members may come back, and the locks with them, until the longest lease is over.
	m.leavesAt = cmp.Or(m.leavesAt, max(now+instant(p.cfg.MaxLease), now+p.limits.leaderless, m.entered+p.limits.election))
	if now < m.leavesAt {
		return ""
	}
	return fmt.Sprintf("there was no leader for longer than --max-lease, while only %d of the %d machines answered with their votes", c.voters, all)
}

// answerCount counts this member and the machines that answer it.
type answerCount struct {
	answering int
	voters    int // have the store that votes in their place
	strangers int // belong to another cluster, or are applicants that this one does not list
	anyLeader bool
}

func (p *Process) countAnswers(now instant) answerCount {
	list, c := p.newestList(now), answerCount{answering: 1}
	if own, _ := list.Member(p.node()); own.Voter && own.Store == p.store {
		c.voters++
	}
	for o := range p.survey.answering(now) {
		c.answering++
		c.anyLeader = c.anyLeader || o.answer.HasLeader
		listed, _ := list.Member(o.node())
		switch isListed := listed.Store == o.answer.Store; {
		case o.answer.IsMember() && o.answer.List.Cluster != list.Cluster, !o.answer.IsMember() && !isListed:
			c.strangers++
		case isListed && listed.Voter:
			c.voters++
		}
	}
	return c
}

// newestList returns the latest list of this cluster that anybody knows. By an older one, members that have
// been replaced since would look lost.
func (p *Process) newestList(now instant) consensus.MemberList {
	newest := p.member.list
	for o := range p.survey.answering(now) {
		if theirs := o.answer.List; theirs.Cluster == newest.Cluster && theirs.Slot > newest.Slot {
			newest = theirs
		}
	}
	return newest
}
