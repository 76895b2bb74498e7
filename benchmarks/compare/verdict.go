package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// verdictRuns is in how many runs out of as many a build must be worse to count as worse.
const verdictRuns = 3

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
	// allLost says that every build has lost locks in the first run, so that next to nothing could be compared.
	allLost bool
}

func (v verdict) headline() string {
	switch {
	case len(v.failures) > 0:
		return "FAILED"
	case v.allLost:
		return "INCONCLUSIVE, because every build lost locks. Is the machine idle?"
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

// findWorse fails the build if it is worse than the same other build, in the same figure, in each of verdictRuns runs.
// It repeats the load only for the builds against which that can still happen.
func (t trial) findWorse() (v verdict) {
	evidence := map[build]map[string][]string{} // of each run so far, for the figures that were worse in all of them
	suspects := slices.Clone(t.against)
	for number := 0; number < verdictRuns && len(suspects) > 0; number++ {
		ours, theirs, err := t.round(number, suspects)
		if err != nil {
			v.failures = append(v.failures, err.Error())
			return v
		}
		if number == 0 {
			v.allLost = ours.lost() > 0 && !anyKeptLocks(theirs)
		}
		if lost := ours.lost(); lost > 0 {
			v.remarks = append(v.remarks, fmt.Sprintf("in run %d, %s lost %d locks", number+1, t.judged.name, lost))
		}
		for _, other := range suspects {
			if lost := theirs[other].lost(); lost > 0 {
				v.remarks = append(v.remarks, fmt.Sprintf("in run %d, %s lost %d locks, so its costs were not compared", number+1, other.name, lost))
			}
			stillWorse := map[string][]string{}
			for figure, shown := range ours.regressions(theirs[other]) {
				if earlier := evidence[other][figure]; len(earlier) == number {
					stillWorse[figure] = append(earlier, shown)
				}
			}
			evidence[other] = stillWorse
		}
		suspects = slices.DeleteFunc(suspects, func(other build) bool { return len(evidence[other]) == 0 })
	}
	for _, other := range suspects {
		for _, figure := range slices.Sorted(maps.Keys(evidence[other])) {
			v.failures = append(v.failures, fmt.Sprintf("worse than %s in %s: %s", other.name, figure, strings.Join(evidence[other][figure], ", ")))
		}
	}
	return v
}

// requireLossless is stricter: the build must lose no lock in verdictRuns runs. A run counts only if another
// build keeps its locks in the same round, because otherwise the machine may have been too busy.
func (t trial) requireLossless() (v verdict) {
	const roundsMax = 2 * verdictRuns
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
