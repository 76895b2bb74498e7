//go:build compat

package membership

import (
	"errors"
	"io/fs"
	"os"
	"sync"
	"testing"

	"ticketing/test/kit/cluster"
)

// onRules4 lets today's program make stores that release 1.2.0 can read.
func onRules4() cluster.Options {
	return cluster.Options{Args: []string{"--stay-on-version"}, Rules: 4}
}

func TestMembersOfRelease120StopAReimagedMachine(t *testing.T) {
	old := cluster.Release120.Program(t, "ticketd")
	var all sync.WaitGroup
	defer all.Wait()
	for _, r := range reimagings {
		runAtOnce(t, &all, r.name, func(t *testing.T) { r.check(t, old, onRules4()) })
	}
}

func TestRelease120OpensAClaimedStoreAndAClaimEndsOnceThereAreMoreVoters(t *testing.T) {
	old := cluster.Release120.Program(t, "ticketd")
	s, held, claim := claimedSoleVoter(t, onRules4())
	today := s.Machine(1).Command
	restart := func(command cluster.Command) {
		s.SetCommand(1, command)
		s.must(errors.Join(s.Stop(1), s.Start(1), s.AwaitSettled(s.ctx)))
	}
	restart(cluster.Command{Program: old, Args: today.Args})
	s.expectHeld(held)
	s.grow()
	restart(today)
	if _, err := os.Stat(claim.File); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the claim's file: %v", err)
	}
}
