package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ticketing/test/model/logsim"
)

// Violation is a broken rule, and the way to it.
type Violation struct {
	What     string // the complaint of the checker, a core or a disk
	Scenario string // a file like those in consensus/testdata, whose last command fails
}

// violation runs a path in a whole simulation, as the scenario runner will. So a mistake in the
// exploration cannot pass for one in the product.
func (m *model) violation(p *path, schedules schedules) (*Violation, error) {
	scenario := logsim.NewScenario(nil)
	var lines []string
	for _, command := range p.start.commands {
		if err := scenario.Run(command); err != nil {
			return nil, err
		}
		if len(lines) > 0 && !strings.HasPrefix(command, "quiet ") {
			command = "quiet " + command
		}
		lines = append(lines, command)
	}
	from := p.start.state
	for _, choice := range p.choices {
		move, to := successor(schedules, &from, choice)
		command, err := m.command(scenario.Sim, &from, move)
		from = to
		if err != nil {
			return nil, fmt.Errorf("%w, after:\n%s", err, strings.Join(lines, "\n"))
		}
		lines = append(lines, command)
		if err := scenario.Run(command); err != nil {
			return newViolation(err, lines), nil
		}
	}
	return nil, fmt.Errorf("a violation does not repeat, so the digest misses something:\n%s", strings.Join(lines, "\n"))
}

func successor(schedules schedules, from *state, choice int32) (chosen move, to state) {
	schedules.next(from, func(m move, s *state) {
		if choice == 0 {
			chosen = m
			to.become(s, s.left, 0, 0)
		}
		choice--
	})
	return chosen, to
}

func newViolation(complaint error, lines []string) *Violation {
	what := strings.TrimPrefix(complaint.Error(), "panic: ")
	outcome, _ := logsim.RunScenario("", strings.Join(lines, "\n")) // for the members' answers
	return &Violation{What: what, Scenario: "# " + strings.ReplaceAll(what, "\n", "\n# ") + "\n" + outcome.Text}
}

// command translates a move. A message that the move loses on the way stays in sim, undelivered.
func (m *model) command(sim *logsim.Simulation, from *state, mv move) (string, error) {
	if mv.kind == takeStep {
		return m.members.values[from.members[mv.member]].steps[mv.index].command, nil
	}
	packet := from.net[mv.index]
	p := m.packets.values[packet]
	at := slices.IndexFunc(sim.Net, func(other logsim.Packet) bool { return m.packet(&other) == packet })
	if at < 0 {
		return "", errors.New("a message is not sent again, so the digest misses something")
	}
	which := fmt.Sprintf("%d>%d %s", p.From, p.To, p.Name())
	if mv.kind == postpone {
		return "# " + which + " is late", nil
	}
	skip := 0
	for _, other := range sim.Net[:at] {
		if other.From == p.From && other.To == p.To && other.Name() == p.Name() {
			skip++
		}
	}
	command := fmt.Sprintf("%s %s 1", [...]string{deliver: "deliver", repeat: "dup", drop: "drop"}[mv.kind], which)
	if skip > 0 {
		command += fmt.Sprint(" skip=", skip)
	}
	return command, nil
}
