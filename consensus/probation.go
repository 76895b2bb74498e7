package consensus

import (
	"errors"
	"strings"
)

// A store that was put back to an older state has forgotten promises and votes. It is not
// enough that the member who can tell rejects it: it and a member who lags could elect a
// leader between them, and issue tokens a second time.
//
// So each process begins on probation, in which it answers only pings. That lasts until
// every other member has accepted it, but at most an election timeout, since a member
// may be down. If one rejects it as stale, it takes no part for as long as that member
// does not accept it.

// staleCopy are the words by which a process knows that it is rejected as stale. The peer protocol
// carries only the text of a rejection, so they may never change.
const staleCopy = "stale copy of the store"

// ErrStaleCopy is wrapped by the error of HandleHello for a member that runs on an older state of its store.
var ErrStaleCopy = errors.New(staleCopy)

type probation struct {
	accepted votes // the members that have named this process
	rejected votes // the members that call it stale, and have never named it
	// laterGeneration are the voters at whose addresses a later generation has rejected it, since they last named it.
	laterGeneration votes
	// waiting is set until all have accepted it, or until the time is up.
	waiting bool
	until   MonotonicTime // 0: the process can't say hello yet
	// over is set once the process has had a leader. A member that rejects it after that
	// may have been away with a record that a copy has spoilt, and must not end the service.
	over bool
	// withdrawn keeps the process on probation for as long as it runs.
	withdrawn bool
}

func (p *probation) acceptedBy(n NodeID) {
	p.accepted.add(n)
	p.rejected &^= 1 << n
	p.laterGeneration.remove(n)
}

// RejectedBy reports that a member has closed the connection from this one, for the
// reason that its HandleHello gave. That member was dialled at a listed address, so it is no stray copy.
func (c *Core) RejectedBy(from NodeID, why string) {
	switch {
	case strings.Contains(why, removedFromCluster):
		c.retire(Removed)
	case strings.Contains(why, supersededByRecovery):
		c.rejectedByLaterGeneration(from, why)
		return
	}
	p := &c.membership.probation
	if strings.Contains(why, staleCopy) && c.contacts.set.has(from) && !p.over && !p.accepted.has(from) {
		p.rejected.add(from)
		c.follow(0)
	}
}

// RejectedAsStale returns a member whose rejection keeps this process from taking part,
// or 0.
func (c *Core) RejectedAsStale() NodeID {
	for _, n := range c.contacts.nodes {
		if c.membership.probation.rejected.has(n) {
			return n
		}
	}
	return 0
}

// Withdraw keeps this process from taking any further part. Nothing is recorded, so the next
// process on this store is judged afresh.
func (c *Core) Withdraw() {
	c.membership.probation.withdrawn = true
	c.follow(0)
}

// onProbation reports whether this process must neither promise, accept nor lead.
func (c *Core) onProbation() bool {
	p := &c.membership.probation
	return p.withdrawn || p.rejected != 0 || p.waiting && c.contacts.set&^p.accepted != 0
}

func (c *Core) tickProbation() {
	p := &c.membership.probation
	if p.until == 0 && c.membership.hello.Node != 0 {
		// The time runs from here, because loading a large store takes longer than a timeout.
		p.until = c.now + c.cfg.ElectionTimeout
		c.timers.elect = max(c.timers.elect, p.until+c.jitter(c.cfg.ElectionTimeout))
	}
	if p.until != 0 && c.now >= p.until {
		p.waiting = false
	}
	if p.waiting && c.membership.record.hasList() && c.contacts.set&^p.accepted == 0 {
		p.waiting = false // or a member that joins now would put this one on probation again
	}
	p.over = p.over || c.leader != 0
}
