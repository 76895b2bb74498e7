package logsim

import (
	"fmt"
	"strings"

	"ticketing/consensus"
)

// A scenario is a text file, as in consensus/testdata: a list of commands, each on a
// line of its own. After "----" stands what the members do in answer, up to an
// empty line; `go test -rewrite` updates it. Commands that begin with
// "expect" check something that rewriting does not change. "#" begins a
// comment. The commands are in scenario_commands.go; Checker watches each
// scenario as it watches a walk.

const separator = "----"

// Scenario is a file that is being run.
type Scenario struct {
	Sim    *Simulation
	out    strings.Builder
	cuts   map[[2]consensus.NodeID]bool
	paused map[consensus.NodeID]bool
	kept   []Packet
}

// NewScenario returns a scenario that goes on from sim. With nil, it begins with "cluster".
func NewScenario(sim *Simulation) *Scenario {
	return &Scenario{Sim: sim, cuts: map[[2]consensus.NodeID]bool{}, paused: map[consensus.NodeID]bool{}}
}

// Run executes the command on a line, if there is one.
func (s *Scenario) Run(line string) error {
	s.out.Reset()
	command := commandIn(line)
	if command == "" {
		return nil
	}
	return s.run(strings.Fields(command))
}

// Thaw returns the commands that heal all links, resume all members, and let no member act on
// another but through the network.
func (s *Scenario) Thaw() (commands []string) {
	if s.Sim.Stores > 0 && !s.Sim.slowRejections {
		commands = append(commands, "slow-rejections")
	}
	if len(s.cuts) > 0 {
		commands = append(commands, "heal")
	}
	for _, m := range s.Sim.Members {
		if s.paused[m.ID] && m.Core != nil {
			commands = append(commands, fmt.Sprint("resume ", m.ID))
		}
	}
	return commands
}

// Commands returns the commands of a scenario file, without comments and answers.
func Commands(text string) (list []string) {
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		if command := commandIn(lines[i]); command != "" {
			list = append(list, command)
			_, skip := expected(lines[i+1:])
			i += skip
		}
	}
	return list
}

func commandIn(line string) string {
	command, _, _ := strings.Cut(line, "#")
	return strings.TrimSpace(command)
}

// Outcome is what came of a scenario, up to the command that failed if one did.
type Outcome struct {
	Text        string   // the scenario, with the answers that the members gave
	Differences []string // the answers that are not those of the file
}

// RunScenario runs the text of a scenario file; name is for messages. It stops with an error at
// a violation, and at a command that fails.
func RunScenario(name, text string) (Outcome, error) {
	s := NewScenario(nil)
	var o Outcome
	var updated strings.Builder
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		fmt.Fprintln(&updated, line)
		command := commandIn(line)
		if command == "" {
			continue
		}
		if err := s.Run(command); err != nil {
			o.Text = updated.String()
			return o, fmt.Errorf("%s:%d: %s: %w\n%s", name, i+1, line, err, s.out.String())
		}
		got := s.out.String()
		want, skip := expected(lines[i+1:])
		if got != "" {
			fmt.Fprintf(&updated, "%s\n%s\n", separator, got)
		}
		if got != want {
			o.Differences = append(o.Differences, fmt.Sprintf("%s:%d: %s\ngives\n%swant\n%s", name, i+1, line, got, want))
		}
		i += skip
		if skip == 0 && got != "" && i+1 < len(lines) && lines[i+1] == "" {
			i++ // the block has brought its own empty line
		}
	}
	o.Text = updated.String()
	return o, nil
}

// expected returns the block of results that follows a command, and how many
// lines it takes up.
func expected(rest []string) (want string, lines int) {
	if len(rest) == 0 || rest[0] != separator {
		return "", 0
	}
	lines = 1
	for _, line := range rest[1:] {
		lines++
		if line == "" {
			break
		}
		want += line + "\n"
	}
	return want, lines
}

// run executes one command. A panic is how a member, its disk or the checker says
// that something is wrong.
func (s *Scenario) run(words []string) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	command, known := commands[words[0]]
	if !known {
		return fmt.Errorf("unknown command")
	}
	if s.Sim == nil && words[0] != "cluster" {
		return fmt.Errorf("there is no cluster")
	}
	return command(s, words[1:])
}

// show prints what the members have done since it was last called.
func (s *Scenario) show() {
	for _, m := range s.Sim.Members {
		for _, line := range m.did {
			fmt.Fprintln(&s.out, line)
		}
		m.did = nil
	}
}
