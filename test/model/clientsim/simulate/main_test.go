package main

import (
	"strings"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/model/mutation"
)

func TestTheSearchRunsWithoutAnOverlayThatDoesNotFit(t *testing.T) {
	need.Slow(t)
	for name, misfit := range map[string]edit{
		"a text that is gone":     {"runtime", "rand.go", "func gone() {", ""},
		"a text that is an error": {"ticketing/client", "clock_linux.go", "return time.Duration(t.Nano())", "return gone"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			p, err := build(t.TempDir(), overlay{}, []edit{misfit}, &out)
			if err != nil {
				t.Fatal(err)
			}
			_ = searchForViolations(p, options{seed: 1, runs: 2}, &out) // without the overlay, chance has a say in the verdict
			said := out.String()
			if !strings.Contains(said, "does not fit this Go") || !strings.Contains(said, "2 runs have simulated") || strings.Contains(said, "exactly") {
				t.Errorf("it has said:\n%s", said)
			}
		})
	}
}

func TestEveryPlantedBugFits(t *testing.T) {
	need.Slow(t)
	bugs, err := mutation.Load(bugFiles)
	if err == nil {
		_, err = mutation.OverlayOf(t.TempDir(), bugs)
	}
	if err != nil {
		t.Fatal(err)
	}
}
