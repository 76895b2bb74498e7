//go:build canary

package bootstrap

import (
	"strings"
	"testing"

	"ticketing/test/mutation/active"
)

func TestMutantFoundingsAreCaught(t *testing.T) {
	defer func() { active.Bug = "" }()
	for bug, want := range map[string]string{
		"silence-taken-for-empty":   "has a formed store",
		"formed-without-a-founder":  "without the founder",
		"founder-ahead-is-a-member": "do not become one cluster",
	} {
		t.Run(bug, func(t *testing.T) {
			active.Bug = bug
			for seed := range uint64(500) {
				if w := run(seed, map[string]int{}); w.err != nil && strings.Contains(w.err.Error(), want) {
					t.Logf("seed %d: %v", seed, w.err)
					return
				}
			}
			t.Error("not caught")
		})
	}
}
