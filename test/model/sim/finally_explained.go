package sim

import (
	"time"

	"ticketing/test/model/history"
)

// calmSlack is how long an answer may take after healing, beyond what it has to.
const calmSlack = 3 * time.Second

// soleVoterListens is how long a sole voter lets requests wait after a start.
const soleVoterListens = 3 * time.Second

// searchTime bounds the search for an explanation of one key's answers.
const searchTime = 60 * time.Second

// finallyExplained checks the clients' history without any knowledge of the log.
func finallyExplained(sim *Simulation) *Failure {
	if sim.generation() > 0 { // the history check knows no server that forgets its locks
		return nil
	}
	p := &sim.params
	var ops []history.Op
	for _, o := range sim.history {
		if o.Outcome == history.Unknown {
			sim.checks.stats.Unknown++
		}
		ops = append(ops, o.Op)
		if o.badRepeat && o.Outcome == history.TimedOut { // a refusal, whatever the state of the key
			ops[len(ops)-1].Outcome = history.Moved
		}
	}
	patience := calmSlack
	if p.changesMembers() {
		patience += soleVoterListens
	}
	f := history.Check(ops, history.Rules{
		Drift:               p.Drift,
		TakeOverExpired:     p.beginsStandalone(),
		Busy:                p.mayBeBusy(),
		WaitZeroBlocks:      p.mayBlock(),
		ReleaseOnDisconnect: p.mayReleaseOnDisconnect(),
		Calm:                []history.Interval{{From: sim.checks.calmFrom(), Until: history.Never}},
		Slack:               patience,
		Waiting:             sim.checks.waits.periods,
		Search:              searchTime,
	})
	switch f.Verdict {
	case history.Violated:
		failure := checkHistory.failure("no correct server could have given the answers that clients saw: %s", f.Summary)
		failure.visibleAt = Time(f.At)
		failure.detail("because", "%s", f.Why)
		for _, i := range f.Ops {
			if o := sim.history[i]; o.number != 0 {
				failure.add(o)
			}
		}
		return failure
	case history.Inconclusive:
		return Inconclusive.failure("the history of %v could not be checked: %s", keyList{f.Key}, f.Why)
	}
	return nil
}
