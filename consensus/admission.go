package consensus

import (
	"errors"
	"fmt"
)

// A copy of a store, such as a cloned VM, starts exactly as the store's next process
// would: with the next incarnation and the right history. If a member recorded it as
// that, it would reject the original from then on. What tells the two apart is that the
// members dial the original's address, and not the copy's.
//
// So a process that a member has not met is at first only a newcomer, of which nothing is
// recorded. It is admitted once its hello names the member's own process, which it can
// know only from a connection that the member has dialled. Meanwhile the admitted process
// of that store is pinged. If it answers, two processes are running, and the newcomer is
// turned away. Source addresses play no part, because NAT changes them.

// newcomer is a process that has said hello, and may be its store's next process or a copy.
type newcomer struct {
	process uint64 // 0: there is none
	// dialled says that its hello names a process of some member. A copy's names none.
	dialled bool
	// answers counts the pings that the admitted process has answered since it came.
	answers int
}

// Copy is a process that runs on a copy of a member's store, beside that member.
type Copy struct {
	Node    NodeID
	Process uint64
}

// Error words the rejection of the copy for the operator.
func (c Copy) Error() string {
	return fmt.Sprintf("node %d is already running and still answers, so this is a second process on a copy of its store: "+
		"stop the second process, and keep the copy from starting again", c.Node)
}

// namedProcess returns the process of member n that this node's messages are for, or 0.
// Until one is admitted that is the newcomer: two processes that have both just started
// would otherwise each wait to be named by the other.
func (m *membership) namedProcess(n NodeID) uint64 {
	if admitted := &m.peers[n-1]; admitted.Node != 0 {
		return admitted.Self.Process
	}
	return m.newcomers[n-1].process
}

// AcceptsFrom reports whether messages from the sender of h may be passed to Step. Check
// before each message: the answer changes when a store is replaced or the peer restarts.
//
// A message is valid only for the process that its sender knows. A paused sender may
// answer a process that has since died, whose successor runs on a stale copy of the
// store.
func (c *Core) AcceptsFrom(h *Hello) bool {
	return c.namedBy(h) && c.Admitted(h) && c.onList(h)
}

// Admitted reports whether the sender of h is the process that counts as its member.
func (c *Core) Admitted(h *Hello) bool {
	met := &c.membership.peers[h.Node-1]
	return met.Store == h.Store && met.Self.Incarnation == h.Self.Incarnation && met.Self.Process == h.Self.Process
}

// namedBy reports whether the sender of h has met this very process.
func (c *Core) namedBy(h *Hello) bool {
	return h.KnownProcesses[c.cfg.Node-1] == c.membership.record.Process
}

// onList reports whether the sender of h is a contact, with the right store if that is known.
func (c *Core) onList(h *Hello) bool {
	listed := c.contacts.stores[h.Node-1]
	return c.contacts.set.has(h.Node) && (listed == h.Store || listed == StoreID{})
}

// HandleHello handles another member's hello. On an error, which is worded for the
// operator, the caller must close the connection. Without one, the sender is either
// Admitted or a newcomer, which may turn up in Output.Copies later.
//
// The sender need not be a contact: its hello may make it one.
func (c *Core) HandleHello(h *Hello) error {
	m := &c.membership
	theirs := h.Newest.Unpack()
	if err := c.checkCluster(h, theirs); err != nil {
		return err
	}
	if h.Node == c.cfg.Node {
		return fmt.Errorf("peer claims to be node %d, but this is node %d of %d", h.Node, c.cfg.Node, len(c.List().Members))
	}
	if err := c.checkFork(h, theirs); err != nil {
		return err
	}
	// A copy may bring a list from a cluster of copies, in which a store was replaced.
	if c.namedBy(h) || !m.record.formed() {
		c.learnMembership(h)
	}
	c.learnList(h, theirs)
	if err := c.rejectReason(h, theirs); err != nil {
		c.recordSeen() // or the rejection would end with this node's leader term
		return err
	}
	named := m.namedProcess(h.Node)
	if c.namedBy(h) || c.Admitted(h) {
		c.admit(h)
	} else {
		c.noteNewcomer(h)
	}
	m.changed = m.changed || named != m.namedProcess(h.Node)
	return nil
}

// admit records h as the latest that is known of its member.
func (c *Core) admit(h *Hello) {
	m := &c.membership
	if m.record.see(h) {
		c.writeMembership()
	}
	if !c.Admitted(h) {
		m.newcomers[h.Node-1], m.admittedAt[h.Node-1] = newcomer{}, c.now
		// Phase one may have found this member in a list, and could not reach it before (rule 3).
		if c.election.preparing && (m.record.hasList() || len(c.lists.pending) > 0) {
			c.sendPrepare(h.Node)
		}
	}
	m.peers[h.Node-1] = *h
	if c.namedBy(h) {
		m.probation.acceptedBy(h.Node)
	}
	c.tryFormCluster()
	c.computeMinBallot()
	c.countApplied()
}

// noteNewcomer keeps one newcomer for each member. One that somebody dials has precedence,
// or two members that start beside their copies could each name the other's copy for ever.
func (c *Core) noteNewcomer(h *Hello) {
	m := &c.membership
	next := newcomer{process: h.Self.Process, dialled: h.KnownProcesses != [MaxMembers]uint64{}}
	if m.newcomers[h.Node-1].dialled && !next.dialled {
		return
	}
	m.newcomers[h.Node-1] = next
	if m.peers[h.Node-1].Node != 0 {
		c.send(h.Node, Ping(c.cfg.Node))
	}
}

// pingAnswered notes that the admitted process of a member is alive. Pings have no
// number, so the first answer may be one that the process sent before it died and the
// newcomer started. A newcomer that is turned away by mistake is still admitted once it is
// dialled at its listed address.
func (c *Core) pingAnswered(from NodeID) {
	m := &c.membership
	n := &m.newcomers[from-1]
	if n.process == 0 {
		return
	}
	n.answers++
	if n.answers < answersAgainstNewcomer {
		c.send(from, Ping(c.cfg.Node))
		return
	}
	m.copies = append(m.copies, Copy{Node: from, Process: n.process})
	*n = newcomer{}
}

// rejectReason returns why the sender of h must be rejected, or nil.
func (c *Core) rejectReason(h *Hello, theirs MemberList) error {
	r := &c.membership.record
	if c.retiring() {
		return fmt.Errorf("node %d takes no part in the cluster any more: its store is %v", c.cfg.Node, r.Retired)
	}
	if !c.onList(h) {
		return c.strangerReason(h, theirs)
	}
	if err := c.checkOwnStore(h, theirs); err != nil {
		return err
	}
	var seen LastSeen
	if r.SeenStore(h.Node) == h.Store {
		seen = r.LastSeen[h.Node-1]
	}
	if c.role == RoleLeader {
		seen.Last = max(seen.Last, c.leadership.followers[h.Node-1].durable)
	}
	process, known := h.processOf(seen.Incarnation)
	if !known {
		return fmt.Errorf("peer restarted %d times since its last contact; after more than %d it is indistinguishable from a copy: replace its store",
			h.Self.Incarnation-seen.Incarnation, processHistoryLen)
	}
	if process != seen.Process || h.Self.Promised.Less(seen.Promised) || h.Self.Last < seen.Last {
		return fmt.Errorf("peer reports %+v but was last seen at %+v: %w, or a second process using it", h.Self, seen, ErrStaleCopy)
	}
	return nil
}

// checkOwnStore returns an error if the sender of h does not take this store for a member. Once
// there are lists that proves nothing: the sender may lag, or still need a removed member.
func (c *Core) checkOwnStore(h *Hello, theirs MemberList) error {
	r := &c.membership.record
	if r.hasList() || r.formed() && theirs.exists() {
		return nil
	}
	own := h.Stores[c.cfg.Node-1]
	if theirs.exists() {
		listed, ok := theirs.Member(c.cfg.Node)
		if !ok {
			return fmt.Errorf("peer's cluster has no node %d any more: start this machine with --members and a new data directory", c.cfg.Node)
		}
		own = listed.Store
	}
	if own != (StoreID{}) && own != c.cfg.Store {
		return fmt.Errorf("peer expects store %x for this node, which has store %x; to replace the old store, run: ticket replace-store %d %[2]x",
			own, c.cfg.Store, c.cfg.Node)
	}
	if theirs.exists() || h.State == MemberVoter && r.State == MemberUnformed && !r.formed() {
		return errors.New("this store is a stale copy: the peer's cluster was formed with it, but it has no record of that")
	}
	return nil
}

// recordSeen persists how far each follower has acknowledged, which its hellos tell only
// later. That is not worth a write for each acknowledgement.
func (c *Core) recordSeen() {
	if c.cfg.Store == (StoreID{}) || c.role != RoleLeader {
		return
	}
	r := &c.membership.record
	seen := &r.LastSeen
	before := *seen
	for _, n := range c.contacts.nodes {
		if r.SeenStore(n) == c.contacts.stores[n-1] {
			seen[n-1].Last = max(seen[n-1].Last, c.leadership.followers[n-1].durable)
		}
	}
	if *seen != before {
		c.writeMembership()
	}
}
