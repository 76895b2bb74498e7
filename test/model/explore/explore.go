package explore

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/test/model/logsim"
)

// maxStates ends a search before it needs more than a few gigabytes.
const maxStates = 80_000_000

// Exploration is a set of schedules, all of which are tried.
type Exploration struct {
	name     string
	commands []string // the scenario that leads to the start, or passes through the starts
	budget   budget   // with departures: nearlyInOrder; without: everyOrder
	lists    []string // that the members may be changed to, as a scenario writes them
	script   []string // see nearlyInOrder

	noLateRefusals bool // see everyOrder
}

// String names the exploration and its bounds.
func (e Exploration) String() string {
	if e.budget[departures] > 0 {
		return fmt.Sprintf("around %s: %v", e.name, e.budget)
	}
	if e.noLateRefusals {
		return fmt.Sprintf("every order from %s: %v, late refusals lost", e.name, e.budget)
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
		m.lists = e.lists
		return m, &nearlyInOrder{model: m, script: e.script}
	}
	m := newModel(irrelevant, irrelevantInEveryOrder)
	m.lists = e.lists
	return m, &everyOrder{model: m, noSnapshots: len(e.lists) > 0, noLateRefusals: e.noLateRefusals}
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

// starts runs the scenario, and returns its last state. With departures and no script, it returns
// all its states.
func (e Exploration) starts(m *model) (starts []start, v *Violation) {
	scenario := logsim.NewScenario(nil)
	for i, command := range e.commands {
		if err := scenario.Run(command); err != nil {
			return nil, newViolation(err, e.commands[:i+1])
		}
		if onlyLast := e.budget[departures] == 0 || e.script != nil; onlyLast && i < len(e.commands)-1 {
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
	return Exploration{name: name, commands: logsim.Commands(scenario), budget: b}
}

// around explores the schedules with up to k departures, from each state of a scenario.
func around(name, scenario string, k int8) Exploration {
	commands := slices.DeleteFunc(logsim.Commands(scenario), func(c string) bool { return strings.HasPrefix(c, "expect") })
	return Exploration{name: name, commands: commands, budget: budget{departures: k}}
}

// changing explores every order of a change from one member list to another, within a budget.
func changing(from, to string, b budget) Exploration {
	b[changes] = 1
	e := completely(from+" to "+to, inPlace(from), b)
	e.lists = []string{to}
	return e
}

// changingTwice explores the schedules with up to k departures of a change from one list to a
// second, an election of member 2, and a change to a third list.
func changingTwice(first, second, third string, k int8) Exploration {
	e := around(first+" to "+second+", new leader, to "+third, inPlace(first), k)
	e.lists = []string{second, third}
	e.script = []string{changeTo(second), "campaign 2", changeTo(third)}
	return e
}

func (e Exploration) withoutLateRefusals() Exploration {
	e.noLateRefusals = true
	return e
}
