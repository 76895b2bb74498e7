package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	// verdictRuns is in how many runs out of as many a build must be worse to count as worse.
	verdictRuns = 3
	// roundsMax leaves room for runs that do not count, because the other build has lost locks in them.
	roundsMax = 2 * verdictRuns
)

// trial compares a build with some others under one load.
type trial struct {
	judged  build
	against []build
	run     func(build) (outcome, error)
}

// verdict is the result of a trial.
type verdict struct {
	failures []string // why the build does not pass
	remarks  []string // what a reader should know even if it does
}

func (v verdict) headline() string {
	if len(v.failures) > 0 {
		return "FAILED"
	}
	return "passed"
}

// anyKeptLocks reports whether one of the outcomes has no lost lock.
func anyKeptLocks(outcomes map[build]outcome) bool {
	for _, o := range outcomes {
		if o.lost() == 0 {
			return true
		}
	}
	return false
}

// round runs the judged build and then the others. Odd rounds go backwards, so that a machine that
// becomes slower or faster favours nobody.
func (t trial) round(number int, others []build) (ours outcome, theirs map[build]outcome, err error) {
	theirs = map[build]outcome{}
	order := slices.Concat([]build{t.judged}, others)
	for i := range order {
		if number%2 == 1 {
			i = len(order) - 1 - i
		}
		got, err := t.run(order[i])
		if err != nil {
			return ours, nil, fmt.Errorf("it could not run on %s: %w", order[i].name, err)
		}
		if i == 0 {
			ours = got
		} else {
			theirs[order[i]] = got
		}
	}
	return ours, theirs, nil
}

// suspicion is what the runs so far have shown against the judged build, in comparison with one other.
type suspicion struct {
	runs     int                 // those that have counted
	evidence map[string][]string // of each of them, for the figures that were worse in all
}

// add counts a run, with the evidence for the figures that were worse in it.
func (s *suspicion) add(worse map[string]string) {
	stillWorse := map[string][]string{}
	for figure, shown := range worse {
		if earlier := s.evidence[figure]; len(earlier) == s.runs {
			stillWorse[figure] = append(earlier, shown)
		}
	}
	s.evidence = stillWorse
	s.runs++
}

// isOpen reports whether the build has been worse in every run so far, but those are too few for a verdict.
func (s *suspicion) isOpen() bool { return len(s.evidence) > 0 && s.runs < verdictRuns }

// findWorse fails the build if it is worse than the same other build, in the same figure, in each of verdictRuns runs.
// It repeats the load only for the builds against which that can still happen.
//
// A run in which the other build has lost locks cannot clear the judged one, because their costs cannot be compared.
// So it does not count, unless the judged build has lost locks that the other has kept.
func (t trial) findWorse() (v verdict) {
	suspicions := map[build]*suspicion{}
	for _, other := range t.against {
		suspicions[other] = new(suspicion)
	}
	others := slices.Clone(t.against)
	compared := false // some run has counted
	hasLost := false
	for number := 0; number < roundsMax && len(others) > 0; number++ {
		ours, theirs, err := t.round(number, others)
		if err != nil {
			v.failures = append(v.failures, err.Error())
			return v
		}
		if lost := ours.lost(); lost > 0 {
			hasLost = true
			v.remarks = append(v.remarks, fmt.Sprintf("in run %d, %s lost %d locks", number+1, t.judged.name, lost))
		}
		for _, other := range others {
			worse := ours.regressions(theirs[other])
			lost := theirs[other].lost()
			if lost > 0 {
				v.remarks = append(v.remarks, fmt.Sprintf("in run %d, %s lost %d locks, so its costs were not compared", number+1, other.name, lost))
			}
			if lost == 0 || len(worse) > 0 {
				suspicions[other].add(worse)
				compared = true
			}
		}
		if compared {
			others = slices.DeleteFunc(others, func(other build) bool { return !suspicions[other].isOpen() })
		} else if number+1 == verdictRuns {
			break
		}
	}

	if !compared && hasLost {
		v.failures = append(v.failures, "no verdict, because every build lost locks; try again on an idle machine")
	}
	for _, other := range t.against {
		s := suspicions[other]
		for _, figure := range slices.Sorted(maps.Keys(s.evidence)) {
			failure := fmt.Sprintf("worse than %s in %s: %s", other.name, figure, strings.Join(s.evidence[figure], ", "))
			if s.isOpen() {
				failure = fmt.Sprintf("no verdict, because only %d of %d runs counted, but %s", s.runs, roundsMax, failure)
			}
			v.failures = append(v.failures, failure)
		}
	}
	return v
}

// requireLossless is stricter: the build must lose no lock in verdictRuns runs. A run counts only if another
// build keeps its locks in the same round, because otherwise the machine may have been too busy.
func (t trial) requireLossless() (v verdict) {
	counted := 0
	for number := 0; number < roundsMax && counted < verdictRuns; number++ {
		ours, theirs, err := t.round(number, t.against)
		if err != nil {
			v.failures = append(v.failures, err.Error())
			return v
		}
		if !anyKeptLocks(theirs) {
			v.remarks = append(v.remarks, fmt.Sprintf("run %d does not count, because the other builds lost locks", number+1))
			continue
		}
		counted++
		if lost := ours.lost(); lost > 0 {
			v.failures = append(v.failures, fmt.Sprintf("in run %d, %s lost %d locks", number+1, t.judged.name, lost))
		}
	}
	if counted < verdictRuns {
		v.failures = append(v.failures, fmt.Sprintf("only %d of %d runs counted; try again on an idle machine", counted, roundsMax))
	}
	return v
}
