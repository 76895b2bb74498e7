package checker

import (
	"iter"
	"slices"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

const (
	// repairSlack is what a cluster in memory may take to give a node its vote back. It also comes on top of the leases in RepairTime.
	repairSlack = 10 * time.Second
	// electionTime is how long a quorum that is back may still have no leader.
	electionTime = 2 * time.Second
)

// RepairTime is the promised time in which a lost cluster in memory grants again, once a majority runs and can talk.
func RepairTime(maxLease time.Duration, allAnswer bool) time.Duration {
	if allAnswer {
		return maxLease + repairSlack
	}
	return 2*maxLease + repairSlack
}

// losses checks what only a cluster in memory promises.
type losses struct {
	*absences
	run     *record.Run
	stalls  []history.Interval
	verdict record.Verdict
}

// judgeLosses: a cluster in memory is lost only with a majority of its nodes, and grants and votes return
// neither early nor late. It also returns the losses that the faults explain.
func judgeLosses(r *record.Run, slack time.Duration) (_ record.Verdict, explained []history.Interval) {
	l := &losses{absences: absencesOf(r), run: r, stalls: spansOf(r.Events, record.StallKind), verdict: fine(Losses)}
	fatal, calm := l.fatal(r.MaxLease), spansOf(r.Events, record.CalmKind)
	var granting int64 // when the last loss was over
	for _, loss := range spansOf(r.Events, record.LossKind) {
		// Until the next calm phase, a new cluster may lack the votes of any nodes, so one cause explains several losses.
		causes := slices.DeleteFunc(slices.Clone(fatal), func(at int64) bool {
			return at > loss.From || slices.ContainsFunc(calm, func(c history.Interval) bool { return at < c.From && c.From <= loss.From })
		})
		if len(causes) == 0 {
			violate(&l.verdict, record.Violation{At: loss.From, Summary: "All locks were lost, although no majority of the nodes was"},
				"a new cluster was founded at %.3fs, but no majority had ended, or been silent for the longest lease", seconds(loss.From))
		} else {
			explained = append(explained, loss)
			l.judgeRepair(history.Interval{From: max(granting, causes[0]), Until: loss.Until})
		}
		l.judgeWaitingPeriod(loss.From, slack)
		granting = loss.Until
	}
	l.judgeVotes()
	return l.verdict, explained
}

// judgeWaitingPeriod: a new cluster grants nothing for the longest lease. An early grant overlaps with an old lease
// only by chance, since a founding takes most of that time. The founding may have been seen late by slack and the stalls.
func (l *losses) judgeWaitingPeriod(seen int64, slack time.Duration) {
	late := int64(slack) + covered(l.stalls, history.Interval{From: seen - l.run.MaxLease, Until: seen})
	i := slices.IndexFunc(l.run.Ops, func(o record.Op) bool {
		return o.Outcome == history.Granted && o.Call >= seen && o.Return < seen-late+l.run.MaxLease
	})
	if i >= 0 {
		o := &l.run.Ops[i]
		violate(&l.verdict, record.Violation{At: o.Return, Summary: "A new cluster granted a key before old leases must have ended", Ops: []int{i}},
			"a new cluster was founded at %.3fs, and did not wait for the longest lease: %v", seconds(seen), o)
	}
}

// judgeRepair takes a time without grants. Each further fault in it begins the promised time again.
func (l *losses) judgeRepair(outage history.Interval) {
	for part, absent := range l.withMajority(outage) {
		if promised := RepairTime(time.Duration(l.run.MaxLease), absent == 0); l.exceeds(part, promised) {
			violate(&l.verdict, record.Violation{At: part.From + int64(promised), Summary: "The cluster did not repair itself in time"},
				"%d of %d nodes ran and could talk from %.3fs on, but nothing was granted until %.3fs; %v are promised",
				l.nodes-absent, l.nodes, seconds(part.From), seconds(part.Until), promised)
		}
	}
}

// judgeVotes: while all nodes run and can talk, none waits long for its vote.
func (l *losses) judgeVotes() {
	for _, e := range l.run.Events {
		if e.Kind != record.StartKind {
			continue
		}
		voteless := history.Interval{From: e.From, Until: nextEvent(l.run, record.VoteKind, e.Nodes[0], e.From)}
		if voteless.Until == history.Never {
			voteless.Until = l.run.End
		}
		for part, absent := range l.withMajority(voteless) {
			if absent == 0 && l.exceeds(part, repairSlack) {
				late := record.Violation{At: part.From + int64(repairSlack), Summary: "A node did not get its vote back in time", Nodes: e.Nodes}
				violate(&l.verdict, late,
					"all nodes ran and could talk from %.3fs on, but node %d had no vote until %.3fs; %v are promised",
					seconds(part.From), e.Nodes[0], seconds(part.Until), repairSlack)
			}
		}
	}
}

// withMajority yields the undisturbed parts of span in which a majority ran and could talk, and how many nodes did not.
func (l *losses) withMajority(span history.Interval) iter.Seq2[history.Interval, int] {
	return func(yield func(history.Interval, int) bool) {
		for from := span.From; from < span.Until; {
			part := history.Interval{From: from, Until: min(span.Until, l.undisturbedUntil(from))}
			if absent := l.count(from, l.down, l.silenced); !l.isMajority(absent) && !yield(part, absent) {
				return
			}
			from = part.Until
		}
	}
}

func (l *losses) exceeds(span history.Interval, promised time.Duration) bool {
	return span.Until-span.From-covered(l.stalls, span) > int64(promised)
}

// forgetDenials voids the answers that a new cluster gives in its waiting period, and that would otherwise be wrong:
// a token holds nothing, a key has no holder, and yet an acquire times out. Nothing else is excused, so the other checks
// hold a grant to the leases and tokens of the lost cluster. A loss may have been noticed up to slack late.
func forgetDenials(ops []history.Op, losses []history.Interval, slack time.Duration) {
	for i := range ops {
		o := &ops[i]
		denies := o.Outcome == history.NotHeld || o.Outcome == history.TimedOut || o.Outcome == history.Inspected && o.Holders == 0
		if denies && len(touching(losses, history.Interval{From: o.Call, Until: o.Return + int64(slack)})) > 0 {
			o.Outcome = history.Moved
		}
	}
}

// forgetLogTimes voids the answers about the log time if a cluster was lost, because the next has a log time of its own.
// An acquire with a stamp may then pass any waiter.
func forgetLogTimes(ops []history.Op, losses []history.Interval) {
	for i := range ops {
		if len(losses) > 0 && ops[i].Outcome == history.ToldTime {
			ops[i].Outcome = history.Moved
		}
	}
}
