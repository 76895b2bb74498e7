package logsim

import (
	"fmt"
	"strings"
)

// facts are what "expect" can ask of a member.
var facts = map[string]func(m *Member) string{
	"role": func(m *Member) string {
		return [...]string{"follower", "candidate", "leader", "learner"}[m.Core.State().Role]
	},
	"leader":   func(m *Member) string { return fmt.Sprint(m.Core.State().Leader) },
	"leading":  func(m *Member) string { return fmt.Sprint(m.Core.Leading()) },
	"ready":    func(m *Member) string { return fmt.Sprint(m.Core.Ready()) },
	"promised": func(m *Member) string { return printBallot(m.Core.State().Ballot) },
	"durable":  func(m *Member) string { return printBallot(m.Disk.State.Promised) },
	"commit":   func(m *Member) string { return fmt.Sprint(m.Core.State().Commit) },
	"applied":  func(m *Member) string { return fmt.Sprint(m.Core.State().Applied) },
	"last":     func(m *Member) string { return fmt.Sprint(m.Core.State().Last) },
	"mark":     func(m *Member) string { return printBallot(m.Core.State().LeaderBallot) },
	"now":      func(m *Member) string { return printTime(uint64(m.Core.State().Now)) },
	"snapshot": func(m *Member) string { return fmt.Sprint(m.Core.Probe().Snapshot().Slot) },
	"list":     func(m *Member) string { return m.Sim.printList(m.Core.List().Members) },
	"contacts": func(m *Member) string { return m.Sim.printList(m.Core.Contacts()) },
	"change": func(m *Member) string {
		return [...]string{"none", "checking", "pending", "spreading"}[m.Core.ChangeState().Phase]
	},
	"given-up": func(m *Member) string { return fmt.Sprint(m.Core.ChangeState().Err != nil) },
	"retired":  func(m *Member) string { return strings.ReplaceAll(m.Core.Retired().String(), " ", "-") },
	"first":    func(m *Member) string { return fmt.Sprint(m.Core.Probe().First()) },
}

func (s *Scenario) expect(args []string) error {
	m := s.member(args[0])
	for _, arg := range args[1:] {
		key, want, _ := strings.Cut(arg, "=")
		fact, known := facts[key]
		if !known {
			return fmt.Errorf("nothing is known of %s", key)
		}
		if got := fact(m); got != want {
			return fmt.Errorf("%s is %s%s", key, got, s.Sim.Summary())
		}
	}
	return nil
}

func (s *Scenario) expectLog(args []string) error {
	m := s.member(args[0])
	var got []string
	for slot := m.Core.Probe().First(); slot <= m.Core.State().Last; slot++ {
		e := m.Core.Probe().Entry(slot)
		got = append(got, fmt.Sprintf("%d:%s:%s", slot, printBallot(e.Ballot), strings.ReplaceAll(string(printedPayload(&e)), " ", "-")))
	}
	if want := strings.Join(args[1:], " "); strings.Join(got, " ") != want {
		return fmt.Errorf("the log is %s", strings.Join(got, " "))
	}
	return nil
}

func (s *Scenario) expectPending(args []string) error {
	if n := len(s.Sim.Net); n != number(args[0]) {
		return fmt.Errorf("%d messages are under way", n)
	}
	return nil
}
