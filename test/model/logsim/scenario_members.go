package logsim

import (
	"errors"
	"fmt"
	"slices"

	"ticketing/consensus"
)

// The commands of a scenario that change the members. They need "cluster N stores".

func (s *Scenario) machine(args []string) error {
	if id := len(s.Sim.Members) + 1; number(args[0]) != id {
		return fmt.Errorf("the next machine is %d", id)
	}
	s.Sim.AddMachine(consensus.NodeID(number(args[len(args)-1])), 1)
	return nil
}

func (s *Scenario) change(args []string) error {
	if !slices.Contains(args, "frozen") {
		s.Sim.Now += 1000 // or all earlier heartbeats would be new enough for rule 4
	}
	err := s.member(args[0]).Change(s.Sim.ParseList(args[1]))
	s.show()
	return err
}

func (s *Scenario) expectRefusal(args []string) error {
	err := s.member(args[0]).Change(s.Sim.ParseList(args[1]))
	if err == nil {
		return errors.New("the change is not refused")
	}
	fmt.Fprintln(&s.out, err)
	return nil
}

func (s *Scenario) join(args []string) error {
	s.member(args[0]).StartWith(s.member(args[1]).Core.List())
	s.show()
	return nil
}

func (s *Scenario) move(args []string) error {
	s.member(args[0]).Address = args[1]
	return nil
}

func (s *Scenario) redial(args []string) error {
	for _, arg := range args {
		s.member(arg).Redial()
	}
	s.lose()
	return nil
}

func (s *Scenario) slowRejections([]string) error {
	s.Sim.slowRejections = true
	return nil
}

func (s *Scenario) trust(args []string) error {
	for _, arg := range args {
		s.member(arg).Core.Probe().EndProbation()
	}
	return nil
}

func (s *Scenario) timeOut(args []string) error {
	m := s.member(args[0])
	m.Core.Probe().TimeOut()
	m.Settle()
	s.show()
	return nil
}
