package transport

import (
	"slices"
	"testing"

	"ticketing/lock"
)

// A cluster may stay on older rules for ever, so every program that knows visitors counts, and not only the newest.
func TestSilentNamesTheMembersOfEveryProgramThatKnowsVisitors(t *testing.T) {
	for rules, want := range map[uint32][]string{
		lock.ReleaseLaterVersion - 1: nil,
		lock.ReleaseLaterVersion:     {"b:1"},
		lock.ReleaseLaterVersion + 1: {"b:1"},
	} {
		m := &member{out: &outgoing{address: "b:1"}}
		m.out.who.Program.Rules = rules
		transport := new(Transport)
		for i := range transport.members {
			transport.members[i] = new(member)
		}
		transport.members[1] = m
		if got := transport.Silent(); !slices.Equal(got, want) {
			t.Errorf("with a program for rules %d: got %v, want %v", rules, got, want)
		}
	}
}
