//go:build canary

package loop

import (
	"slices"
	"testing"

	"ticketing/test/mutation"
	"ticketing/test/mutation/active"
)

func TestMutantFullServersAreCaught(t *testing.T) {
	defer func() { active.Bug = "" }()
	bugs := slices.DeleteFunc(mutation.Bugs(), func(b mutation.Bug) bool { return b.Check != t.Name() })
	if len(bugs) == 0 {
		t.Fatal("no mutation names this test")
	}
	for _, bug := range bugs {
		t.Run(bug.Name, func(t *testing.T) {
			active.Bug = bug.Name
			for seed := bug.Seed; seed < bug.Seed+100; seed++ {
				if err := runFullServer(t, seed, map[string]int{}); err != nil {
					t.Logf("seed %d: %v", seed, err)
					active.Bug = ""
					if runFullServer(t, seed, map[string]int{}) != nil {
						t.Error("it fails without the mutation too")
					}
					return
				}
			}
			t.Error("not caught")
		})
	}
}
