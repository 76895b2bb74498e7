package checker

import (
	"maps"
	"slices"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// Names of what is counted. Beside these, each kind of fault is counted, under
// FaultCount and its kind.
const (
	Requests       = "requests"
	Grants         = "grants"
	TimeOuts       = "time-outs"
	Unknowns       = "unknowns"       // requests without an answer from the log
	Expiries       = "expiries"       // grants whose holder learned that they had ended, and had not released them
	HandOffs       = "hand-offs"      // releases that served somebody who was waiting
	SetGrants      = "key set grants" // of several keys at once, other than by a job request
	SharedGrants   = "shared grants"  // with a limit other than 1, likewise
	HTTPGrants     = "HTTP grants"
	PoolGrants     = "grants from pools" // of fewer keys than were named
	StampedGrants  = "grants with a stamp"
	EnteredAgain   = "holders that entered again"
	RenewalsByID   = "renewals by holder ID"
	ReleasesByID   = "releases by holder ID" // that found a grant
	Supersessions  = "superseded waiters"
	Relayed        = "relayed requests"
	RelayedGrants  = "relayed grants"
	RelayedCutBy   = "relayed requests cut by " // and "kill" or "pause", of their follower
	LaterReleases  = "releases with a delay"
	Inspections    = "inspections"
	Withdrawals    = "withdrawals"
	Repeats        = "grants to repeats"   // after an unanswered try
	Wire3Answers   = "version 3 responses" // released as a key in summaries
	Indeterminates = "indeterminate"       // unknowns of which the node itself has said so
	RegisterWrites = "fenced writes"       // increments that a register took
	LeaderChanges  = "leader changes"      // how often a node began to lead, the first one too
	CalmPhases     = "calm phases"
	Faults         = "faults" // of all kinds, whose effect was seen
	NoEffect       = "faults without effect"
	LostClusters   = "lost clusters"   // in memory
	Waited         = "waiting periods" // on disk
	Stalls         = "machine stalls"
	FaultCount     = "fault "  // and its kind
	ChangeCount    = "change " // and one of record.Event.Changes
)

// count counts what happened in a run. Each name of least is among the counts.
func count(r *record.Run, least map[string]int) []record.Count {
	of := map[string]int{}
	countOps(r, of)
	countRelayed(r, of)
	for _, f := range r.Facts {
		if f.Kind == record.FactWritten {
			of[RegisterWrites]++
		}
	}
	for i := range r.Events {
		for _, change := range r.Events[i].Changes {
			of[ChangeCount+change]++
		}
		switch e := &r.Events[i]; {
		case e.Kind == record.StallKind:
			of[Stalls]++
		case e.IsFault() && e.Effect == "":
			of[NoEffect]++
		case e.IsFault():
			of[Faults]++
			of[FaultCount+e.Kind]++
		case e.Kind == record.LeaderKind:
			of[LeaderChanges]++
		case e.Kind == record.LossKind:
			of[LostClusters]++
		case e.Kind == record.WaitKind:
			of[Waited]++
		case e.Kind == record.CalmKind:
			of[CalmPhases]++
		}
	}
	names := []string{Requests, Grants, SetGrants, TimeOuts, Unknowns, Indeterminates, Wire3Answers, Expiries, HandOffs, RegisterWrites, LeaderChanges, CalmPhases, Faults}
	for _, more := range []map[string]int{of, least} {
		for _, name := range slices.Sorted(maps.Keys(more)) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	var counts []record.Count
	for _, name := range names {
		counts = append(counts, record.Count{Name: name, Value: of[name], Least: least[name]})
	}
	return counts
}

// turn is a grant, as far as counting goes.
type turn struct {
	grant    *record.Op
	released int64 // when that was asked for, or may have been; 0: never
	answered bool  // the release, with R
	lapsed   bool  // its holder was notified
}

func countOps(r *record.Run, of map[string]int) {
	turns := map[uint64]*turn{}
	for i := range r.Ops {
		o := &r.Ops[i]
		switch {
		case o.Kind == history.Gone:
			continue
		case o.Outcome == history.Granted:
			of[Grants]++
			turns[o.Token] = &turn{grant: o}
			if o.Take > 0 && o.Take < len(o.Set) {
				of[PoolGrants]++
			} else if o.Set != nil && o.Take == 0 {
				of[SetGrants]++
			}
			if o.Stamp != 0 {
				of[StampedGrants]++
			}
			if o.Pinned {
				of[EnteredAgain]++
			}
			if !o.Exclusive() && o.Take == 0 {
				of[SharedGrants]++
			}
			if o.HTTP {
				of[HTTPGrants]++
			}
			if o.Try > 0 {
				of[Repeats]++
			}
		case o.Outcome == history.Released && o.DelayMillis != 0:
			of[LaterReleases]++
		case o.Outcome == history.Kept && o.ByID():
			of[RenewalsByID]++
		case o.Outcome == history.Found:
			of[ReleasesByID]++
		case o.Outcome == history.Superseded:
			of[Supersessions]++
		case o.Outcome == history.Withdrawn:
			of[Withdrawals]++
		case o.Outcome == history.Inspected:
			of[Inspections]++
		case o.Outcome == history.TimedOut:
			of[TimeOuts]++
		case o.Outcome == history.Unknown:
			of[Unknowns]++
		}
		of[Requests]++
		switch {
		case o.Indeterminate:
			of[Indeterminates]++
		case o.Wire == 3 && o.Outcome != history.Unknown && o.Outcome != history.Moved:
			of[Wire3Answers]++
		}
	}
	for i := range r.Ops {
		o := &r.Ops[i]
		t := turns[o.Token]
		switch {
		case t == nil || !o.NamesKeysOf(t.grant) || o.Kind == history.Acquire:
		case t.grant.Holder != "": // its token also ends when the holder enters again
		case o.Outcome == history.NotHeld:
			t.lapsed = true
		case o.Kind == history.Release && o.Outcome != history.Moved:
			t.released, t.answered = o.Call, t.answered || o.Outcome == history.Released
		}
	}
	countTurns(turns, of)
}

func countTurns(turns map[uint64]*turn, of map[string]int) {
	last := map[string]*turn{}
	for _, token := range slices.Sorted(maps.Keys(turns)) {
		t := turns[token]
		if t.lapsed && t.released == 0 {
			of[Expiries]++
		}
		handed := false
		for _, key := range t.grant.HeldKeys() {
			before := last[key]
			handed = handed || before != nil && before.answered && t.grant.Call < before.released
			last[key] = t
		}
		if handed {
			of[HandOffs]++
		}
	}
}

// judgeCounts: no count is below its least.
func judgeCounts(counts []record.Count) record.Verdict {
	v := fine(NotVacuous)
	for _, c := range counts {
		if c.Value < c.Least {
			addFinding(&v, record.Vacuous, "%s: %d, at least %d required", c.Name, c.Value, c.Least)
		}
	}
	return v
}
