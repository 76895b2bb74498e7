package consensus

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A leader changes the members by starting a new leader term, whose LeaderStart carries the list.

// ChangePhase says how far a change of the members has come.
type ChangePhase uint8

const (
	// ChangeNone means that no change is under way.
	ChangeNone ChangePhase = iota
	// ChangeChecking means that the leader waits for a majority of the wanted voters to answer.
	ChangeChecking
	// ChangePending means that the list is in the log, and not applied yet.
	ChangePending
	// ChangeSpreading means that the list is applied here, but not yet by a majority of its voters.
	ChangeSpreading
)

// ChangeState is what a member knows of the change that is under way.
type ChangeState struct {
	Phase  ChangePhase
	Wanted []Member
	// Err says why the last Change on this member was given up.
	Err error
}

// ErrTryAgain is wrapped by the errors of Change, ChangeState and TransferTo that say nothing
// against the request: it came at a bad moment, and may be repeated at whoever leads then.
var ErrTryAgain = errors.New("try again")

var (
	errNotLeader    = fmt.Errorf("this node does not lead: %w", ErrTryAgain)
	errOtherChange  = fmt.Errorf("another change of the members is under way: %w", ErrTryAgain)
	errTransferring = fmt.Errorf("the leadership is being transferred: %w", ErrTryAgain)
)

// change is a leader's intention to change the members, until the list is in its log.
type change struct {
	wanted   []Member // nil: there is none
	from     []Member // the members that wanted was checked against
	down     votes
	askedAt  MonotonicTime // when the heartbeats of rule 4 were sent, plus 1; 0: not yet
	starting bool          // phase one is running for it
	err      error
}

// Change begins to make wanted the members, and ChangeState tells how that goes on. The members
// in down do not count as answering. Only the leader can do it, and the caller must know that
// every member's program understands lists.
func (c *Core) Change(wanted []Member, down []NodeID) error {
	switch {
	case c.role != RoleLeader:
		return errNotLeader
	case c.leadership.transfer.active:
		return errTransferring
	case c.ChangeState().Phase != ChangeNone:
		return errOtherChange
	}
	if err := c.CheckChange(wanted); err != nil {
		return err
	}
	if err := c.checkFirstList(); err != nil {
		return err
	}
	c.change = change{}
	if l := c.lists.inForce; l.Slot != 0 && slices.Equal(l.Members, wanted) {
		return nil
	}
	c.change = change{wanted: slices.Clone(wanted), from: c.lists.inForce.Members}
	for _, n := range down {
		c.change.down.add(n)
	}
	c.leadership.heartbeatAt = c.now
	return nil
}

// CheckChange returns why this member could not, as the leader, make wanted the successor of the
// list in force (rules 7 and 8). It does not ask who is up.
func (c *Core) CheckChange(wanted []Member) error {
	if c.cfg.Store == (StoreID{}) {
		return errors.New("a standalone server has no members to change")
	}
	old, next := c.lists.inForce, MemberList{Members: wanted}
	if err := next.check(); err != nil {
		return err
	}
	if err := c.checkPlaces(wanted); err != nil {
		return err
	}
	stay := 0
	for _, m := range wanted {
		if err := checkSuccession(old, m); err != nil {
			return err
		}
		if m.Voter && old.namesVoter(m.Node, m.Store) {
			stay++
		}
	}
	if stay <= old.Voters()/2 && stay <= next.Voters()/2 {
		return fmt.Errorf("only %d of the voters would stay, which is a majority neither of the %d now nor of the %d afterwards: change fewer at a time",
			stay, old.Voters(), next.Voters())
	}
	if !next.namesVoter(c.cfg.Node, c.cfg.Store) {
		return fmt.Errorf("node %d leads, and must stay a voter: transfer the leadership first", c.cfg.Node)
	}
	return nil
}

// checkSuccession returns why m can't be in the list that follows old.
func checkSuccession(old MemberList, m Member) error {
	if m.Store == (StoreID{}) {
		return fmt.Errorf("node %d has no store", m.Node)
	}
	for _, was := range old.Members {
		if was.Store == m.Store && was.Node != m.Node {
			return fmt.Errorf("store %x belongs to node %d, and can't change its number", m.Store, was.Node)
		}
	}
	if m.Voter && !old.names(m.Node, m.Store) {
		return fmt.Errorf("store %x must be a learner before it can vote as node %d", m.Store, m.Node)
	}
	return nil
}

// checkFirstList refuses the first list while a replacement of the older kind is going on.
func (c *Core) checkFirstList() error {
	if c.membership.replacedMembers != 0 {
		return fmt.Errorf("a store is being replaced: %w", ErrTryAgain)
	}
	for _, n := range c.contacts.nodes {
		if f := &c.leadership.followers[n-1]; f.learner && c.alive(f) && c.lists.inForce.Slot == 0 {
			return fmt.Errorf("the new store of node %d has no vote yet: %w", n, ErrTryAgain)
		}
	}
	return nil
}

// ChangeState returns what this member knows of the change that is under way.
func (c *Core) ChangeState() ChangeState {
	s := ChangeState{Err: c.change.err}
	s.Phase, s.Wanted = c.loggedChange()
	if c.change.wanted != nil { // what is in the log can then only be the first list
		s.Phase, s.Wanted = ChangeChecking, c.change.wanted
	}
	return s
}

// loggedChange returns the change that is in the log and not done, if there is one.
func (c *Core) loggedChange() (ChangePhase, []Member) {
	r := &c.membership.record
	if n := len(c.lists.pending); n > 0 && c.lists.pending[n-1].Slot > r.Done {
		return ChangePending, c.lists.pending[n-1].Members
	}
	if r.List.Slot > r.Done {
		return ChangeSpreading, r.List.Members
	}
	return ChangeNone, nil
}

// tickChange starts phase one for the wanted list once rule 4 allows it, and reports whether
// it did.
func (c *Core) tickChange() bool {
	ch := &c.change
	if ch.wanted == nil {
		return false
	}
	if phase, _ := c.loggedChange(); phase != ChangeNone || c.leadership.transfer.active {
		ch.askedAt = 0 // answers from before this wait would be too old
		return false
	}
	if ch.askedAt == 0 {
		ch.askedAt, c.leadership.heartbeatAt = c.now+1, c.now
	}
	wanted, ready := c.majorityOf(MemberList{Members: ch.wanted}), c.readyForChange()
	switch {
	case quorum{wanted}.isMetBy(ready):
		ch.starting = true
		c.campaign()
		return true
	case c.now+1-ch.askedAt >= c.cfg.ElectionTimeout:
		c.giveUpChange(notReadyError(wanted, ready))
	}
	return false
}

// readyForChange returns the members that have answered a heartbeat since the change was asked
// for, and have caught up.
func (c *Core) readyForChange() (ready votes) {
	ready.add(c.cfg.Node)
	for _, n := range c.contacts.nodes {
		if c.leadership.followers[n-1].ackedAt >= c.change.askedAt && c.counts(n) && c.hasCaughtUp(n) {
			ready.add(n)
		}
	}
	return ready &^ c.change.down
}

func notReadyError(wanted majority, ready votes) error {
	var missing []NodeID
	for n := NodeID(1); n <= MaxMembers; n++ {
		if wanted.of.has(n) && !ready.has(n) {
			missing = append(missing, n)
		}
	}
	return fmt.Errorf("the change would cost the quorum: it needs %d of the %d voters afterwards, and cannot count on %s (no answer, or not caught up)",
		wanted.need, wanted.of.count(), NameNodes(missing))
}

// NameNodes words numbers for a message: "node 2", or "nodes 2, 4 and 5".
func NameNodes(ids []NodeID) string {
	last := len(ids) - 1
	switch last {
	case -1:
		return "no node"
	case 0:
		return fmt.Sprintf("node %d", ids[0])
	}
	var first []string
	for _, id := range ids[:last] {
		first = append(first, fmt.Sprint(id))
	}
	return fmt.Sprintf("nodes %s and %d", strings.Join(first, ", "), ids[last])
}

// hasCaughtUp reports whether a follower's disk lacks at most the entries that may be in flight.
// Its hello makes up for an acknowledgement that was lost, since an idle log causes no other.
func (c *Core) hasCaughtUp(n NodeID) bool {
	f := &c.leadership.followers[n-1]
	durable := max(f.durable, min(f.has, c.membership.peers[n-1].Self.Last))
	return durable != 0 && durable+maxInflight >= c.log.last()
}

func (c *Core) giveUpChange(why error) {
	if c.change.wanted != nil {
		c.change = change{err: why}
	}
}

// listToPropose returns the list for the LeaderStart of the term that begins, if it is to have one.
func (c *Core) listToPropose() (MemberList, bool) {
	ch, l := &c.change, c.lists.inForce
	first := l.Slot == 0
	l.Slot = c.log.last() + 1
	settled := len(c.lists.pending) == 0 && c.membership.replacedMembers == 0
	switch {
	case first && l.Cluster != ClusterID{}: // the cluster began with one member
		return l, settled
	case !ch.starting:
		return MemberList{}, false
	case !settled || !slices.Equal(l.Members, ch.from):
		c.giveUpChange(errOtherChange)
		return MemberList{}, false
	case first:
		// The founders' list has no stores in the log, so it can't be the old one of a change.
		l.Cluster = clusterOf(c.membership.record.Stores)
		ch.starting, ch.askedAt = false, 0
	default:
		l.Members = ch.wanted
	}
	if slices.Equal(l.Members, ch.wanted) {
		*ch = change{}
	}
	return l, true
}

// appendLeaderStart makes the first entry of a leader term.
func (c *Core) appendLeaderStart() {
	settings := c.cfg.Start(c.log.last() + 1)
	if l, ok := c.listToPropose(); ok {
		c.append(KindLeaderStartWithList, append(AppendMemberList(nil, l), settings...))
		c.reviewLists()
		return
	}
	c.append(KindLeaderStart, settings)
}
