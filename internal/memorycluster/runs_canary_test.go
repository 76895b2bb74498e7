//go:build canary

package memorycluster

import (
	"errors"
	"slices"
	"testing"

	"ticketing/test/mutation"
	"ticketing/test/mutation/active"
)

// searchedSeeds are tried from the recorded one on.
const searchedSeeds = 1200

func TestMutantMemoryClustersAreUnsafe(t *testing.T) {
	catchMutants(t, func(err error) bool { return errors.Is(err, errUnsafe) })
}

// These lose locks or service. Some break a rule of safety, for which the checks of stores in package consensus then stand in.
func TestMutantMemoryClustersBreakAPromise(t *testing.T) {
	catchMutants(t, func(err error) bool { return err != nil })
}

func catchMutants(t *testing.T, catches func(error) bool) {
	defer func() { active.Bug = "" }()
	bugs := slices.DeleteFunc(mutation.Bugs(), func(b mutation.Bug) bool { return b.Check != t.Name() })
	if len(bugs) == 0 {
		t.Fatal("no mutation names this test")
	}
	for _, bug := range bugs {
		t.Run(bug.Name, func(t *testing.T) {
			active.Bug = bug.Name
			for seed := bug.Seed; seed < bug.Seed+searchedSeeds; seed++ {
				if w := run(seed); catches(w.err) {
					t.Logf("seed %d: %v", seed, w.err)
					if active.Bug = ""; run(seed).err != nil {
						t.Error("it fails without the mutation too")
					}
					return
				}
			}
			t.Error("not caught")
		})
	}
}
