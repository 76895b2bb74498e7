// Package catch is for the tests of a mutant build that search with seeds. It is not part of the Go API.
package catch

import (
	"slices"
	"testing"

	"ticketing/test/model/mutation"
	"ticketing/test/model/mutation/active"
)

// All enables each bug that names t as its check. run must fail for one of so many seeds, counted from the
// bug's recorded one, and must pass with that seed once the bug is disabled.
func All(t *testing.T, seeds uint64, run func(t *testing.T, seed uint64) error) {
	defer func() { active.Bug = "" }()
	bugs := slices.DeleteFunc(mutation.Bugs(), func(b mutation.Bug) bool { return b.Check != t.Name() })
	if len(bugs) == 0 {
		t.Fatal("no mutation names this test")
	}
	for _, bug := range bugs {
		t.Run(bug.Name, func(t *testing.T) {
			active.Bug = bug.Name
			for seed := bug.Seed; seed < bug.Seed+seeds; seed++ {
				if err := run(t, seed); err != nil {
					t.Logf("seed %d: %v", seed, err)
					active.Bug = ""
					if run(t, seed) != nil {
						t.Error("it fails without the mutation too")
					}
					return
				}
			}
			t.Error("not caught")
		})
	}
}
