package consensus

import "fmt"

// EntryOverhead is the size that Limits and Config.SnapshotBytes assume for an entry without
// its payload.
const EntryOverhead = entryOverhead

// Probe lets a simulation do at once what a Core otherwise does when a timer runs out, and
// look at what State leaves out. A server has no use for it.
type Probe struct{ c *Core }

// Probe returns the probe of c.
func (c *Core) Probe() Probe { return Probe{c} }

// PreVote starts a pre-vote.
func (p Probe) PreVote() { p.c.preVote() }

// Campaign starts phase one without a pre-vote.
func (p Probe) Campaign() { p.c.campaign() }

// TimeOut lets the election timer of a member that does not lead run out.
func (p Probe) TimeOut() { p.c.standForElection() }

// OnProbation reports whether the process may not take part yet.
func (p Probe) OnProbation() bool { return p.c.onProbation() }

// EndProbation stops the wait for the other members' verdicts.
func (p Probe) EndProbation() { p.c.membership.probation.waiting = false }

// Applied returns the slot of the last list that the member has applied, or 0.
func (p Probe) Applied() Slot { return p.c.membership.record.List.Slot }

// Done returns the slot of the last list that the member knows to be done, or 0.
func (p Probe) Done() Slot { return p.c.membership.record.Done }

// SendHeartbeats makes a leader send a heartbeat to every other member.
func (p Probe) SendHeartbeats() { p.c.sendHeartbeats() }

// Votes reports whether the member may vote, and so campaign.
func (p Probe) Votes() bool { return p.c.votes() }

// Leads reports whether the member acts as a leader, even if it should not.
func (p Probe) Leads() bool { return p.c.role == RoleLeader }

// First returns the first slot of the log in memory.
func (p Probe) First() Slot { return p.c.log.first }

// Entry returns an entry of the log in memory.
func (p Probe) Entry(s Slot) Entry { return *p.c.log.at(s) }

// Snapshot returns the durable snapshot, which is zero if there is none.
func (p Probe) Snapshot() SnapshotMeta { return p.c.snapshot.current }

// String describes the member for the report of a failed test.
func (p Probe) String() string {
	c, r := p.c, &p.c.membership.record
	return fmt.Sprintf("%+v, log %d..%d, snapshot %+v, fetch %+v, lists: applied %d, newest %d, done %d, %d pending, quorum %b, contacts %d, %v",
		c.State(), c.log.first, c.log.last(), c.snapshot.current.withoutList(), c.download,
		r.List.Slot, r.Newest.Slot, r.Done, len(c.lists.pending), c.lists.quorum, c.contacts.nodes, r.Retired)
}
