//go:build canary

package bootstrap

import (
	"slices"
	"testing"

	"ticketing/test/mutation"
	"ticketing/test/mutation/active"
)

func TestMutantFoundingsAreCaught(t *testing.T) { catchMutants(t, run) }

func TestMutantHistoriesAreCaught(t *testing.T) { catchMutants(t, runHistory) }

func catchMutants(t *testing.T, run func(seed uint64, repairs map[string]int) *world) {
	defer func() { active.Bug = "" }()
	bugs := slices.DeleteFunc(mutation.Bugs(), func(b mutation.Bug) bool { return b.Check != t.Name() })
	if len(bugs) == 0 {
		t.Fatal("no mutation names this test")
	}
	for _, bug := range bugs {
		t.Run(bug.Name, func(t *testing.T) {
			active.Bug = bug.Name
			for seed := range uint64(500) {
				if w := run(seed, map[string]int{}); w.err != nil {
					t.Logf("seed %d: %v", seed, w.err)
					if active.Bug = ""; run(seed, map[string]int{}).err != nil {
						t.Error("it fails without the mutation too")
					}
					return
				}
			}
			t.Error("not caught")
		})
	}
}
