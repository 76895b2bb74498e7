package consensus

import "slices"

// sitOuts are the elections that a voter has left to those that can lead, since its own last phase
// one or the last leader. It sits out because its Prepare would restart their timers.
//
// It must stand in the end, since only phase one can show that the list without its vote has failed.
// That holds even if Prepares keep coming, for their sender may be unable to find that out.
type sitOuts struct {
	count        int
	sinceRestart bool // one of them came after the last Prepare
}

// due reports whether to sit out the next election too: one after each Prepare, up to a limit.
func (s *sitOuts) due() bool { return !s.sinceRestart && s.count < maxSitOuts }

func (s *sitOuts) add() { s.count, s.sinceRestart = s.count+1, true }

// timerRestarted is called when another member has restarted the election timer.
func (s *sitOuts) timerRestarted() { s.sinceRestart = false }

// sitsOut reports whether this member could stand now, but leaves the election to the others.
func (c *Core) sitsOut() bool {
	return c.votes() && !c.onProbation() && c.timers.sitOuts.due() && c.mayLoseItsVote()
}

// mayLoseItsVote reports whether this member knows of a pending list without its vote, from its
// log or from phase one. It cannot lead while that list stands (rule 7).
func (c *Core) mayLoseItsVote() bool {
	without := func(l MemberList) bool { return !l.namesVoter(c.cfg.Node, c.cfg.Store) }
	return slices.ContainsFunc(c.lists.pending, without) || slices.ContainsFunc(c.contacts.discovered, without)
}
