package explore

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/test/logsim"
)

// maxStates ends a search before it needs more than a few gigabytes.
const maxStates = 80_000_000

// Exploration is a set of schedules, all of which are tried.
type Exploration struct {
	name     string
	commands []string // the scenario that leads to the start, or passes through the starts
	budget   budget   // with departures: nearlyInOrder; without: everyOrder
}

// String names the exploration and its bounds.
func (e Exploration) String() string {
	if e.budget[departures] > 0 {
		return fmt.Sprintf("around %s: %v", e.name, e.budget)
	}
	return fmt.Sprintf("every order from %s: %v", e.name, e.budget)
}

// Result is what an exploration has found.
type Result struct {
	States    int
	Violation *Violation // the first, and nil if there is none
}

// Run explores until it has seen every state or a violation.
func (e Exploration) Run() (Result, error) {
	m, schedules := e.prepare()
	return e.run(m, &search{schedules: schedules, limit: maxStates})
}

func (e Exploration) prepare() (*model, schedules) {
	if e.budget[departures] > 0 {
		m := newModel(irrelevant)
		return m, &nearlyInOrder{model: m}
	}
	m := newModel(irrelevant, irrelevantWithoutTime)
	return m, &everyOrder{model: m}
}

func (e Exploration) run(m *model, s *search) (r Result, err error) {
	starts, violation := e.starts(m)
	if violation != nil {
		return Result{Violation: violation}, nil
	}
	p, err := s.run(starts)
	if p != nil {
		r.Violation, err = m.violation(p, s.schedules)
	}
	r.States = s.visited
	return r, err
}

// starts runs the scenario, and returns its last state, or with departures all its states.
func (e Exploration) starts(m *model) (starts []start, v *Violation) {
	scenario := logsim.NewScenario(nil)
	for i, command := range e.commands {
		if err := scenario.Run(command); err != nil {
			return nil, newViolation(err, e.commands[:i+1])
		}
		if e.budget[departures] == 0 && i < len(e.commands)-1 {
			continue
		}
		// Only the search decides from here on what is lost and who waits.
		commands, thawed := slices.Clone(e.commands[:i+1]), logsim.NewScenario(clone(m.mirror, scenario.Sim))
		for _, thaw := range scenario.Thaw() {
			commands = append(commands, thaw)
			if err := thawed.Run(thaw); err != nil {
				return nil, newViolation(err, commands)
			}
		}
		starts = append(starts, start{m.stateOf(thawed.Sim, e.budget), commands})
	}
	slices.SortStableFunc(starts, func(a, b start) int { return len(a.commands) - len(b.commands) })
	return starts, nil
}

// completely explores every order within a budget, from the end of a scenario.
func completely(name, scenario string, b budget) Exploration {
	return Exploration{name, logsim.Commands(scenario), b}
}

// around explores the schedules with up to k departures, from each state of a scenario.
func around(name, scenario string, k int8) Exploration {
	commands := slices.DeleteFunc(logsim.Commands(scenario), func(c string) bool { return strings.HasPrefix(c, "expect") })
	return Exploration{name, commands, budget{departures: k}}
}
