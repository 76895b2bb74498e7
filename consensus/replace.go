package consensus

import (
	"errors"
	"fmt"
)

// Replacing a store is dangerous, because its promises and votes may be in flight or
// already counted. So the change goes through the log. A leader stops counting the old
// store as soon as it has the entry, and the new store votes only under a ballot above
// any that the old one can have promised. docs/internals/CONSENSUS.md has the argument.
//
// This is the older way, for a cluster that has no member list in its log.

const replacementBytes = 1 + len(StoreID{})

func encodeReplacement(n NodeID, store StoreID) []byte {
	return append([]byte{byte(n)}, store[:]...)
}

// isReplacement reports whether b is what encodeReplacement makes.
func isReplacement(b []byte) bool {
	return len(b) == replacementBytes && b[0] != 0 && b[0] <= maxFounders
}

// replacement reads the payload of a KindReplace.
func (e *Entry) replacement() (NodeID, StoreID) {
	if !isReplacement(e.Payload) {
		panic(fmt.Sprintf("BUG: replacement %x in slot %d", e.Payload, e.Slot))
	}
	return NodeID(e.Payload[0]), StoreID(e.Payload[1:])
}

// Replace proposes store as the new store of member n, and returns the entry's slot.
func (c *Core) Replace(n NodeID, store StoreID) (Slot, error) {
	if err := c.CheckReplace(n, store); err != nil {
		return 0, err
	}
	c.membership.replacedMembers.add(n)
	return c.append(KindReplace, encodeReplacement(n, store)), nil
}

// CheckReplace returns the error that Replace would.
func (c *Core) CheckReplace(n NodeID, store StoreID) error {
	m := &c.membership
	switch {
	case !c.Ready():
		return errors.New("not the leader, or too many proposals in flight")
	case m.record.hasList() || len(c.lists.pending) > 0 || c.change.wanted != nil:
		return errors.New("this cluster has a member list, so a store is replaced by changing that")
	case n == 0 || int(n) > len(c.cfg.List.Members) || store == StoreID{} || !m.record.formed():
		return fmt.Errorf("there is no node %d in this cluster", n)
	case n == c.cfg.Node:
		return errors.New("cannot replace the leader's store: stop that member first")
	case m.replacedMembers != 0:
		return errors.New("another store is being replaced")
	}
	for i := range m.record.Stores {
		if m.record.Stores[i] == store {
			return fmt.Errorf("store %x already belongs to node %d", store, i+1)
		}
	}
	if v := c.liveVoters(); !c.lists.quorum.isMetBy(v &^ (1 << n)) {
		return errors.New("not enough voting members are up to commit the change")
	}
	return nil
}

// liveVoters returns the members that could vote now.
func (c *Core) liveVoters() votes {
	var v votes
	for i := range c.leadership.followers {
		n := NodeID(i + 1)
		if f := &c.leadership.followers[i]; n == c.cfg.Node || c.alive(f) && c.counts(n) {
			v.add(n)
		}
	}
	return v
}

// counts reports whether a member's votes count for this leader.
func (c *Core) counts(n NodeID) bool {
	return !c.leadership.followers[n-1].learner && !c.membership.replacedMembers.has(n)
}

// replaced returns the members whose stores are replaced by unapplied entries: those in
// the log below from, followed by best.
func (c *Core) replaced(from Slot, best []Entry) votes {
	var replaced votes
	if c.cfg.Store == (StoreID{}) {
		return 0
	}
	for e := range c.effectiveEntries(from, best) {
		// A member that has applied a list meets these only when it replays its log.
		if e.Kind == KindReplace && e.Slot > c.lists.inForce.Slot {
			n, _ := e.replacement()
			replaced.add(n)
		}
	}
	return replaced
}

// applyReplacement puts the store on the list, unless a later list is known.
func (c *Core) applyReplacement(e *Entry) {
	m := &c.membership
	n, store := e.replacement()
	if e.Slot > m.record.At && m.record.goesByStores() {
		m.record.setStore(n, store)
		m.record.At = e.Slot
		c.writeMembership()
		c.reviewLists()
	}
	if c.role == RoleLeader {
		m.replacedMembers = c.replaced(c.log.last()+1, nil)
	}
}

// awaitsMinBallot reports whether this store is a learner of the older kind, which must neither
// promise nor be counted. That ends with becomeVoter, or when it applies a list.
func (c *Core) awaitsMinBallot() bool {
	r := &c.membership.record
	return r.State == MemberLearner && r.goesByStores()
}

// computeMinBallot takes the highest promise of the other members, once all know of the
// replacement. They ignore the old store from then on, so it has promised nothing
// higher.
func (c *Core) computeMinBallot() {
	r := &c.membership.record
	if !c.awaitsMinBallot() || r.MinBallot != (Ballot{}) || !r.formed() {
		return
	}
	var minBallot Ballot
	for i := range len(c.cfg.List.Members) {
		h := &c.membership.peers[i]
		if NodeID(i+1) == c.cfg.Node {
			continue
		}
		if h.Node == 0 {
			return // not connected, or rejected because it does not know yet
		}
		if minBallot.Less(h.Self.Promised) {
			minBallot = h.Self.Promised
		}
	}
	r.MinBallot = minBallot
	c.writeMembership()
}

// becomeVoter promotes this learner once it has applied a LeaderStart above its
// MinBallot, and so has everything that was chosen before.
func (c *Core) becomeVoter() {
	r := &c.membership.record
	above := r.MinBallot != (Ballot{}) && r.MinBallot.Less(c.state.leaderBallot)
	if !above || !c.awaitsMinBallot() {
		return
	}
	if c.promised.Less(c.state.leaderBallot) {
		c.promise(c.state.leaderBallot)
	}
	r.State = MemberVoter
	r.MinBallot = Ballot{}
	c.writeMembership()
}

// promoteLearner starts a new leader term for a learner that has caught up and needs a
// LeaderStart above its MinBallot.
func (c *Core) promoteLearner(f *progress, minBallot Ballot) {
	if f.learner && minBallot != (Ballot{}) && !minBallot.Less(c.promised) && f.has+maxInflight >= c.log.last() {
		c.leadership.preempted = true
	}
}
