package sim

import "ticketing/consensus"

// alwaysEffective checks which entries take effect, and the log time, against a second
// statement of the rule: a term begins with a LeaderStart above all earlier ones, and only
// entries of that ballot count.
type alwaysEffective struct {
	slots []judgement // by slot-1
	term  consensus.Ballot
	now   consensus.LogTime
}

// judgement is the expected effect of an entry.
type judgement struct {
	counts bool
	now    consensus.LogTime // log time after it
}

// applied: h has applied e, whose value chosen is the one on the disks.
func (a *alwaysEffective) applied(sim *Simulation, h *host, e *consensus.Chosen, chosen *consensus.Entry) {
	if int(e.Slot) == len(a.slots)+1 {
		a.slots = append(a.slots, a.judge(sim, chosen))
	}
	if int(e.Slot) > len(a.slots) {
		checkEffective.failf("%v applied slot %d before any node applied slot %d", h, e.Slot, len(a.slots)+1)
	}
	j := a.slots[e.Slot-1]
	if e.Effective != j.counts {
		did := "skipped"
		if e.Effective {
			did = "executed"
		}
		checkEffective.failf("%v wrongly %s slot %d, which is from ballot %v; the log is in the term of ballot %v",
			h, did, e.Slot, ballot(e.Origin), ballot(a.term))
	}
	if e.Now != j.now {
		checkEffective.failf("%v has log time %.9f s after slot %d, not %.9f s", h, Time(e.Now).Seconds(), e.Slot, Time(j.now).Seconds())
	}
}

func (a *alwaysEffective) judge(sim *Simulation, e *consensus.Entry) judgement {
	start := e.Kind == consensus.KindLeaderStart
	counts := e.Origin == a.term && !start || a.term.Less(e.Origin) && start
	switch {
	case counts:
		a.term = e.Origin
		a.now = max(a.now, e.Stamp)
		if e.Kind == consensus.KindReplace {
			sim.checks.members.replaced(e)
			sim.checks.calm.admitted(sim, consensus.StoreID(e.Payload[1:]))
			sim.checks.stats.Replaced++
		}
	case start:
		sim.checks.stats.ZombieStarts++
	default:
		sim.checks.stats.ZombieBatches++
	}
	return judgement{counts: counts, now: a.now}
}
