package main

import (
	"fmt"
	"slices"
	"time"
)

// maxGroup bounds how many mutants are enabled together. One mutant can hide another, which is then
// listed as a survivor although it is none. That is the more likely the larger the group.
const maxGroup = 32

// A hunt finds the mutants that one test kills. Most mutants that get as far as an expensive test
// pass it, so it tries them in groups, and splits only a group that fails. A kill always comes
// from runs with that mutant alone.
type hunt struct {
	test *test
	try  func(*test, []*mutant, usage) (outcome, error)
	kill func(*mutant, outcome) error

	groupSize int // grows while groups pass, and shrinks with each kill
}

func (h *hunt) among(mutants []*mutant) error {
	h.groupSize = 8
	for len(mutants) > 0 {
		var group []*mutant
		group, mutants = takeGroup(mutants, h.groupSize)
		clean, err := h.examine(group, false)
		if err != nil {
			return err
		}
		if clean {
			h.groupSize = min(2*h.groupSize, maxGroup)
		}
	}
	return nil
}

// takeGroup splits off at most size mutants, no two of which change the same function.
func takeGroup(mutants []*mutant, size int) (group, rest []*mutant) {
	for _, m := range mutants {
		sameFunction := func(other *mutant) bool { return other.functionNumber == m.functionNumber }
		if len(group) < size && !slices.ContainsFunc(group, sameFunction) {
			group = append(group, m)
		} else {
			rest = append(rest, m)
		}
	}
	return group, rest
}

// examine reports whether the group passes, and otherwise kills those that are to blame. A suspect
// group is the rest of one that failed, and is split without a run.
func (h *hunt) examine(group []*mutant, suspect bool) (clean bool, err error) {
	if !suspect || len(group) == 1 {
		result, err := h.try(h.test, group, h.test.limit())
		if err != nil || result == passed {
			return true, err
		}
	}
	if len(group) == 1 {
		return h.confirm(group[0])
	}
	half := len(group) / 2
	if clean, err = h.examine(group[:half], false); err == nil {
		_, err = h.examine(group[half:], clean)
	}
	return false, err
}

// What confirm adds to a test's limits. A real run of the tests would pass with a mutant that only
// slows a quick test down, or makes it wait for a timer, so the limits must not kill that one.
const (
	extraProcessor = 5 * time.Second
	extraAsleep    = 15 * time.Second
)

// confirm kills a mutant if it fails again, with much wider limits, and the test still passes without
// it. So neither a flaky test nor a full disk makes the tests look better than they are.
func (h *hunt) confirm(m *mutant) (clean bool, err error) {
	limit := h.test.limit()
	limit = usage{2*limit.Processor + extraProcessor, 2*limit.Asleep + extraAsleep, 2 * limit.Bytes}
	result, err := h.try(h.test, []*mutant{m}, limit)
	if err != nil || result == passed {
		return true, err
	}
	if control, err := h.try(h.test, nil, limit); err != nil {
		return false, err
	} else if control != passed {
		return false, fmt.Errorf("%s %s without a mutant, although it passed before; fix it, or run this command again to resume", h.test, control)
	}
	h.groupSize = max(h.groupSize/2, 1)
	return false, h.kill(m, result)
}
